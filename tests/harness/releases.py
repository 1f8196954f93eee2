"""Skips the tests that lack a program of an earlier release. tests/released/README.md lists the variables."""

import os
import unittest


def needs_programs(*variables):
    """Decorates a test, or a class of tests, that runs the programs which these variables name.

    A clone can build only the last release. So tests/summary accepts a skip that says "an older release",
    and the reason has those words only if no program of the last release is missing.
    """
    missing = [variable for variable in variables if not os.environ.get(variable)]
    release = "the last release" if any(each.endswith("_RELEASED") for each in missing) else "an older release"
    return unittest.skipIf(missing, f"needs {release}: set {', '.join(missing)}")


def programs_at_hand(*variables):
    """The paths in those variables that are set, for a test that is also useful without them."""
    return [os.environ[variable] for variable in variables if os.environ.get(variable)]
