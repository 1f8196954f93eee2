// The version of the SDK and the command line. The same as the project's in CMakeLists.txt.
#pragma once

namespace gyre {
inline namespace sdk_v1 {

/// Major, minor, patch.
inline constexpr char kVersion[] = "0.9.0";

}  // namespace sdk_v1
}  // namespace gyre
