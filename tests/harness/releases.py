"""Skips the tests that lack a program of the last release. tests/released/README.md lists the variables."""

import os
import unittest


def needs_programs(*variables):
    """Decorates a test, or a class of tests, that runs the programs which these variables name."""
    missing = [variable for variable in variables if not os.environ.get(variable)]
    return unittest.skipIf(missing, f"needs the last release: set {', '.join(missing)}")


def programs_at_hand(*variables):
    """The paths in those variables that are set, for a test that is also useful without them."""
    return [os.environ[variable] for variable in variables if os.environ.get(variable)]
