// Reads the files of AWS as people and their editors save them.
#include "client/common/s3/ini.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <filesystem>
#include <fstream>

#include "proto/support/text/encoding.h"

namespace gyre::backup::s3 {
namespace {

constexpr std::streamsize kIniBytesMax = 1 << 20;
constexpr char kCommandSetting[] = "credential_process";  // its quotes and comments are left to the shell

std::string AsPlainLines(const std::string& text) {
  // The last is a no-break space, which comes with text that is copied from a web page.
  return absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}, {"\xC2\xA0", " "}});
}

// A secret may hold '#' or ';', so only one that follows a space begins a comment.
absl::string_view WithoutComment(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  for (size_t i = 1; i < text.size(); ++i) {
    if ((text[i] == '#' || text[i] == ';') && absl::ascii_isspace(text[i - 1])) {
      return absl::StripAsciiWhitespace(text.substr(0, i));
    }
  }
  return text;
}

std::string Unquoted(absl::string_view text) {
  const bool quoted = text.size() >= 2 && text.front() == text.back() && (text[0] == '"' || text[0] == '\'');
  return std::string(quoted ? text.substr(1, text.size() - 2) : text);
}

std::string SectionName(absl::string_view heading) {
  std::string name(heading.substr(1, heading.find(']') - 1));
  std::erase_if(name, [](char c) { return c == '"' || c == '\''; });
  absl::RemoveExtraAsciiWhitespace(&name);
  return name;
}

bool IsAssignment(absl::string_view line) {
  const size_t sign = line.find_first_of("=:");
  return sign != line.npos && std::ranges::all_of(absl::StripAsciiWhitespace(line.substr(0, sign)),
                                                  [](char c) { return absl::ascii_isalnum(c) || c == '_'; });
}

}  // namespace

absl::StatusOr<Ini> ParseIni(std::string_view bytes) {
  const absl::StatusOr<std::string> text = DecodeText(bytes);
  if (!text.ok()) return absl::InvalidArgumentError("it " + std::string(text.status().message()));
  Ini ini;
  IniSection* section = nullptr;
  std::string parent;  // the last name without a value, and a dot
  size_t parent_indent = 0;
  std::string last;  // the name whose value a line with more indentation continues
  size_t last_indent = 0;
  int number = 0;
  for (const absl::string_view whole : absl::StrSplit(AsPlainLines(*text), '\n')) {
    ++number;
    const absl::string_view line = absl::StripAsciiWhitespace(whole);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line[0] == '[' && line.find(']') != line.npos) {
      section = &ini[SectionName(line)];
      parent.clear();
      last.clear();
      continue;
    }
    // A setting that is indented by mistake stays a setting. But a command's argument may look like one.
    const size_t indent = whole.find_first_not_of(" \t");
    if (!last.empty() && indent > last_indent && (last == kCommandSetting || !IsAssignment(line))) {
      absl::StrAppend(&(*section)[last], " ", line);
      continue;
    }
    const size_t sign = line.find_first_of("=:");
    if (section == nullptr || sign == line.npos) {
      return absl::FailedPreconditionError(
          absl::StrCat("line ", number, " is neither a [profile] nor a `name = value` below one"));
    }
    const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, sign)));
    if (indent <= parent_indent) parent.clear();
    last = parent + name;
    last_indent = indent;
    const absl::string_view value = absl::StripAsciiWhitespace(line.substr(sign + 1));
    (*section)[last] = last == kCommandSetting ? std::string(value) : Unquoted(WithoutComment(value));
    if (parent.empty() && WithoutComment(line).size() == sign + 1) {
      parent = name + ".";
      parent_indent = indent;
    }
  }
  return ini;
}

absl::StatusOr<Ini> ReadIni(const std::string& path) {
  if (std::error_code ignored; !std::filesystem::exists(path, ignored)) return Ini();
  std::ifstream file(path, std::ios::binary);
  std::string text(kIniBytesMax, '\0');
  if (!file.read(text.data(), kIniBytesMax).eof()) {
    return absl::FailedPreconditionError("cannot read " + path +
                                         "; it must be a file of less than 1 MiB that this user may read");
  }
  text.resize(file.gcount());
  auto ini = ParseIni(std::move(text));
  if (ini.ok()) return ini;
  return absl::FailedPreconditionError(absl::StrCat(path, ": ", ini.status().message(), "; correct it"));
}

}  // namespace gyre::backup::s3
