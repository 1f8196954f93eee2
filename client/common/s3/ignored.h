// Settings that the AWS command line would follow, and Gyre does not.
#pragma once

#include <string>
#include <vector>

#include "client/common/s3/ini.h"
#include "client/common/s3/settings.h"

namespace gyre::backup::s3 {

// The name of a setting that asks for keys from a role, single sign-on or a metadata service; empty if none.
std::string UnsupportedKeySource(const Environment& environment, const IniSection& profile);
inline constexpr char kExportKeys[] =
    "set the variables that `aws configure export-credentials --format env` prints, or use a profile whose "
    "credential_process is `aws configure export-credentials --profile NAME`";

// A warning for each ignored setting. None repeats a value. Settings that only tune a client get none.
std::vector<std::string> IgnoredSettings(const Environment& environment, const IniSection& profile,
                                         const Settings& settings);

}  // namespace gyre::backup::s3
