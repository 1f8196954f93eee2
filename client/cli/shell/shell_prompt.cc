// libedit with our keys: Ctrl-C, Ctrl-Z and Tab are ours, and no byte is dropped in silence.
#include "client/cli/shell/shell_prompt.h"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cwchar>
#include <sys/ioctl.h>
#include <unistd.h>

#include "client/cli/base/text.h"
#include "client/cli/shell/words.h"

namespace gyre::cli {
namespace {

constexpr int kTypedAheadMax = 4094;  // a terminal drops what a line has more while nobody edits it
constexpr wchar_t kReplacement = L'\xfffd';

std::wstring ToWide(const std::string& text) {
  std::wstring wide(text.size(), L'\0');
  const size_t size = std::mbstowcs(wide.data(), text.c_str(), wide.size());
  wide.resize(size == static_cast<size_t>(-1) ? 0 : size);
  return wide;
}

std::string ToBytes(const std::wstring& wide) {
  std::string text(wide.size() * MB_LEN_MAX, '\0');
  const size_t size = std::wcstombs(text.data(), wide.c_str(), text.size());
  text.resize(size == static_cast<size_t>(-1) ? 0 : size);
  return text;
}

// As it has to be typed outside of quotes.
std::wstring AsTyped(const std::wstring& text) {
  std::wstring escaped;
  for (const wchar_t c : text) {
    if (std::wstring_view(L" \t\\'\"#;|&>").find(c) != std::wstring_view::npos) escaped += L'\\';
    escaped += c;
  }
  return escaped;
}

void ShowChoices(const std::vector<std::wstring>& choices) {
  std::string text = "\n";
  for (const std::wstring& choice : choices) text += ShownKey(ToBytes(choice)) + "  ";
  std::puts(text.c_str());
}

unsigned char InsertTab(EditLine* editor) {
  el_winsertstr(editor, L"\t");
  return CC_REFRESH;
}

// More input is waiting if text was pasted, or typed ahead.
bool MoreIsWaiting() {
  int bytes = 0;
  return ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes > 0;
}

termios as_found;  // of the terminal

void EndCleanly(int signal) {
  tcsetattr(STDIN_FILENO, TCSANOW, &as_found);
  raise(signal);
}

void OnSignal(int signal, void (*handler)(int), int flags) {
  struct sigaction action = {};
  action.sa_handler = handler;
  action.sa_flags = flags;
  sigaction(signal, &action, nullptr);
}

}  // namespace

ShellPrompt::ShellPrompt(const std::string& history_path, Completer complete)
    : history_(history_path),
      complete_(std::move(complete)),
      editor_(el_init("gyre", stdin, stdout, stderr)) {
  tcgetattr(STDIN_FILENO, &as_found);
  OnSignal(SIGTERM, EndCleanly, SA_RESETHAND);
  OnSignal(SIGWINCH, [](int) {}, 0);  // interrupts the wait for a key
  el_wset(editor_, EL_CLIENTDATA, this);
  el_wset(editor_, EL_EDITOR, L"emacs");
  el_wset(editor_, EL_PROMPT, Prompt);
  el_wset(editor_, EL_HIST, history_w, history_.lines());
  el_wset(editor_, EL_GETCFN, ReadCharacter);
  el_wset(editor_, EL_ADDFN, L"gyre-drop", L"drop the line", Drop);
  el_wset(editor_, EL_ADDFN, L"gyre-suspend", L"stop the shell", Suspend);
  el_wset(editor_, EL_ADDFN, L"gyre-complete", L"complete the word", Complete);
  constexpr const wchar_t* kKeys[][2] = {{L"^R", L"em-inc-search-prev"}, {L"\\e[1~", L"ed-move-to-beg"},
                                         {L"\\e[4~", L"ed-move-to-end"}, {L"\\e[H", L"ed-move-to-beg"},
                                         {L"\\e[F", L"ed-move-to-end"},  {L"\\e[3~", L"ed-delete-next-char"},
                                         {L"\\e[1;5C", L"em-next-word"}, {L"\\e[1;5D", L"ed-prev-word"}};
  for (const auto& [key, action] : kKeys) el_wset(editor_, EL_BIND, key, action, nullptr);
  el_source(editor_, nullptr);  // what the person has set for programs like this
  // As characters they come in their turn, and end no line that is not theirs.
  el_wset(editor_, EL_SETTY, L"-d", L"-isig", nullptr);
  el_wset(editor_, EL_BIND, L"^C", L"gyre-drop", nullptr);
  el_wset(editor_, EL_BIND, L"^Z", L"gyre-suspend", nullptr);
  el_wset(editor_, EL_BIND, L"^I", L"gyre-complete", nullptr);
}

ShellPrompt::~ShellPrompt() { el_end(editor_); }

absl::StatusOr<std::string> ShellPrompt::Read(const std::string& prompt, bool continues) {
  continues_ = continues;
  prompt_ = ToWide(prompt);
  dropped_ = unreadable_ = cut_ = false;
  waited_ = -1;
  bytes_ = 0;
  int count = 0;
  const wchar_t* const typed = el_wgets(editor_, &count);
  if (dropped_) return absl::CancelledError("dropped");
  if (typed == nullptr || count <= 0) return absl::OutOfRangeError("nothing more comes");
  std::wstring line(typed, static_cast<size_t>(count));
  while (line.ends_with(L'\n') || line.ends_with(L'\r')) line.pop_back();
  if (unreadable_)
    return absl::InvalidArgumentError("the line has bytes that are invalid in this locale; nothing was done");
  if (cut_) {
    return absl::InvalidArgumentError(
        "the line is too long to be typed while a command runs, and has lost its end; nothing was done");
  }
  history_.Add(line);
  return ToBytes(line);
}

ShellPrompt& ShellPrompt::Of(EditLine* editor) {
  void* self = nullptr;
  el_wget(editor, EL_CLIENTDATA, &self);
  return *static_cast<ShellPrompt*>(self);
}

wchar_t* ShellPrompt::Prompt(EditLine* editor) { return Of(editor).prompt_.data(); }

// The next byte of the terminal, or -1 at its end.
int ShellPrompt::NextByte() {
  if (put_back_) {
    const char byte = *put_back_;
    put_back_.reset();
    return static_cast<unsigned char>(byte);
  }
  if (waited_ < 0) ioctl(STDIN_FILENO, FIONREAD, &waited_);
  char byte = '\0';
  ssize_t count = 0;
  while ((count = read(STDIN_FILENO, &byte, 1)) < 0 && errno == EINTR) el_resize(editor_);
  if (count != 1) return -1;
  if (++bytes_ > kTypedAheadMax && waited_ > kTypedAheadMax) cut_ = true;
  return static_cast<unsigned char>(byte);
}

int ShellPrompt::ReadCharacter(EditLine* editor, wchar_t* character) {
  ShellPrompt& self = Of(editor);
  std::string bytes;
  while (true) {
    const int byte = self.NextByte();
    if (byte < 0) return 0;
    bytes += static_cast<char>(byte);
    std::mbstate_t state = {};
    const size_t used = std::mbrtowc(character, bytes.data(), bytes.size(), &state);
    if (used == static_cast<size_t>(-2)) continue;
    if (used != static_cast<size_t>(-1)) return 1;
    if (bytes.size() > 1) self.put_back_ = bytes.back();  // it may begin the next one
    self.unreadable_ = true;
    *character = kReplacement;
    return 1;
  }
}

unsigned char ShellPrompt::Drop(EditLine* editor, int /*key*/) {
  Of(editor).dropped_ = true;
  const LineInfoW* const line = el_wline(editor);
  el_cursor(editor, static_cast<int>(line->lastchar - line->cursor));
  el_winsertstr(editor, L"^C");
  el_wpush(editor, L"\n");
  return CC_REFRESH;
}

unsigned char ShellPrompt::Suspend(EditLine* editor, int /*key*/) {
  el_wset(editor, EL_PREP_TERM, 0);
  kill(0, SIGTSTP);  // as the terminal does it, for all that run there
  el_wset(editor, EL_PREP_TERM, 1);
  return CC_REDISPLAY;
}

unsigned char ShellPrompt::Complete(EditLine* editor, int /*key*/) {
  const LineInfoW* const line = el_wline(editor);
  // The word at the cursor may have no characters yet: one more makes sure that it is there.
  auto words = SplitWords(ToBytes(std::wstring(line->buffer, line->cursor)) + "x");
  const std::wstring_view before(line->buffer, line->cursor);
  const bool is_escaped = (before.size() - (before.find_last_not_of(L'\\') + 1)) % 2 == 1;
  if (!words.ok() || is_escaped || Of(editor).continues_) return InsertTab(editor);
  if (words->empty() || !words->back().ends_with('x')) return CC_ERROR;  // or it is in a comment
  words->back().pop_back();
  const std::wstring word = ToWide(words->back());
  std::vector<std::wstring> found;
  for (const std::string& each : Of(editor).complete_(*words)) found.push_back(ToWide(each));
  std::erase_if(found, [&](const std::wstring& each) { return each.size() < word.size() || each.empty(); });
  if (found.empty()) return MoreIsWaiting() ? InsertTab(editor) : CC_ERROR;
  std::wstring shared = found.front();
  for (const std::wstring& each : found) {
    shared.erase(std::ranges::mismatch(shared, each).in1, shared.end());
  }
  std::wstring more = AsTyped(shared.substr(std::min(word.size(), shared.size())));
  if (found.size() == 1) more += L' ';
  if (more.empty()) {
    ShowChoices(found);
    return CC_REDISPLAY;
  }
  el_winsertstr(editor, more.c_str());
  return CC_REFRESH;
}

}  // namespace gyre::cli
