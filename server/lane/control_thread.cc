// The control thread: drives membership.
#include "server/lane/control_thread.h"

#include <algorithm>
#include <utility>

#include "server/lane/thread_name.h"
#include "storage/format/meta_codec.h"

namespace gyre {
namespace {

constexpr Duration kPersistAgain = Millis(200);

ClusterState::Heard HeardOf(const Membership& membership) {
  ClusterState::Heard heard;
  for (const auto& [node, info] : membership.known()) {
    if (const std::optional<Instant> at = membership.last_heard(node)) heard[node] = *at;
  }
  return heard;
}

}  // namespace

ControlThread::ControlThread(std::unique_ptr<Membership> membership, Clock& clock, CommitThread& disk,
                             ClusterState& state, Hooks hooks)
    : membership_(std::move(membership)),
      clock_(clock),
      disk_(disk),
      state_(state),
      hooks_(std::move(hooks)) {
  state_.SetKnown(membership_->known());
  if (membership_->view() != nullptr) {
    state_.SetLayouts(membership_->layouts());
    state_.SetSteps(membership_->steps());
    hooks_.new_layouts(membership_->layouts());
  }
  thread_ = std::thread([this] { Loop(); });
}

// Waking this thread costs more than a hello does, and what that says is passed on in the next round anyway.
void ControlThread::Receive(control::Message message) {
  if (inbox_.size() >= kWaitingMax) return;
  const auto* const hello = std::get_if<control::Hello>(&message.body);
  const bool routine = hello != nullptr && hello->brief && !hello->answer_wanted && !hello->beats.empty() &&
                       hello->steps.empty();
  routine ? inbox_.PushQuietly(std::move(message)) : inbox_.Push(std::move(message));
}

void ControlThread::Change(LayoutChange::What what, Duration timeout, Done done) {
  LayoutChange change;
  change.until_known = MustWaitUntilKnown(what);
  change.what = std::move(what);
  inbox_.Push(ChangeWanted{std::move(change), timeout, std::move(done)});
}

void ControlThread::AskAboutStop(StopRequest request, Done done) {
  if (inbox_.size() >= kWaitingMax)
    return done(
        absl::ResourceExhaustedError("this node is behind with its gossip: ask again, or check its disk"));
  inbox_.Push(StopWanted{std::move(request), std::move(done)});
}

void ControlThread::Stop() {
  stopping_.Set();
  inbox_.Close();
  if (thread_.joinable()) thread_.join();
}

void ControlThread::Loop() {
  NameThisThread("control");
  bool open = true;
  while (open) {
    hooks_.pulse->Beat();
    const Duration wait = membership_->next_deadline() - clock_.Read().steady;
    open = TakeInputs(inputs_.empty() ? std::max(wait, Duration()) : Duration());
    while (!inputs_.empty()) {
      Step(clock_.Read(), std::move(inputs_.front()));
      inputs_.pop_front();
      Carry(out_);
    }
    membership_->SetFacts(hooks_.facts());
    membership_->SetLaneSteps(hooks_.steps());
    if (hooks_.reached_cluster()) membership_->HeardOfCluster(out_);
    membership_->Tick(clock_.Read(), out_);
    Carry(out_);
    state_.SetKnown(membership_->known());
    state_.SetSteps(membership_->steps());
    state_.SetStanding({.progress = membership_->progress(),
                        .awaited = membership_->awaited(),
                        .taking_over = membership_->taking_over(),
                        .formation_obstacle = membership_->view() ? "" : membership_->obstacle(),
                        .formation_needs_zones = membership_->formation_needs_zones(),
                        .stop_claimed = !membership_->stop_claim().holder().empty(),
                        .stop_claims_expired = membership_->stop_claim().expired(),
                        .superseded = membership_->lost_side().is_superseded(),
                        .ignores_take_over = membership_->lost_side().serves_anyway(),
                        .wanted_elsewhere = membership_->IsWantedElsewhere(clock_.Read().steady)});
    state_.SetHeard(HeardOf(*membership_));
    hooks_.known(membership_->known(), membership_->detector().suspects());
  }
  for (auto& [ticket, done] : waiting_)
    done(absl::UnknownError("outcome unknown: this node is shutting down"));
  hooks_.pulse->Pause();
}

// Returns false once the inbox is closed.
bool ControlThread::TakeInputs(Duration timeout) {
  std::vector<Item> items;
  const bool open = inbox_.Drain(timeout, items);
  for (Item& item : items) inputs_.push_back(std::move(item));
  return open;
}

// No timeout fires while this thread waits for the disk, and a shutdown waits for every call. So the callers
// are answered here.
void ControlThread::AnswerCallers(const absl::Status& disk_error) {
  const std::string why =
      "this node cannot store changes to the cluster: " + std::string(disk_error.message());
  for (auto& [ticket, done] : std::exchange(waiting_, {}))
    done(absl::UnknownError("outcome unknown: " + why + ". The change may still take effect"));
  const absl::Status refusal(
      absl::IsResourceExhausted(disk_error) ? disk_error.code() : absl::StatusCode::kUnavailable,
      why + "; nothing was changed");
  TakeInputs(Duration());
  for (Item& item : std::exchange(inputs_, {})) {
    if (const auto* change = std::get_if<ChangeWanted>(&item)) {
      change->done(refusal);
    } else if (const auto* stop = std::get_if<StopWanted>(&item)) {
      stop->done(refusal);
    } else if (inputs_.size() < kWaitingMax) {
      inputs_.push_back(std::move(item));
    }
  }
}

void ControlThread::Step(Now now, Item item) {
  if (const auto* message = std::get_if<control::Message>(&item)) {
    if (std::holds_alternative<control::StopQuestion>(message->body)) {
      membership_->SetFacts(hooks_.facts());
      membership_->SetPresence(hooks_.presence());
    }
    membership_->Step(now, *message, out_);
  } else if (auto* stop = std::get_if<StopWanted>(&item)) {
    stop->request.ticket = next_ticket_++;
    waiting_[stop->request.ticket] = std::move(stop->done);
    membership_->AskAboutStop(now, std::move(stop->request), out_);
  } else if (auto* wanted = std::get_if<ChangeWanted>(&item)) {
    wanted->change.ticket = next_ticket_++;
    wanted->change.deadline = now.steady + wanted->timeout;
    waiting_[wanted->change.ticket] = std::move(wanted->done);
    membership_->Change(now, std::move(wanted->change), out_);
  } else {
    membership_->WantLayout(now, std::get<LayoutWantedFrom>(item).peer, out_);
  }
}

// A decision that is not durable is not told: while the disk refuses, membership stands still.
void ControlThread::Persist(const std::vector<MembershipOutbox::Persist>& persists) {
  std::vector<EngineWrite> writes;
  const auto add = [&](const std::string& key, const std::string& value) {
    writes.push_back({Table::kMeta, key, std::make_shared<const std::string>(value)});
  };
  for (const auto& persist : persists) {
    if (persist.decision) {
      add(persist.key, persist.value);
    } else {
      notes_[persist.key] = persist.value;
    }
  }
  const bool decides = !writes.empty();
  const Instant now = clock_.Read().steady;
  if (!decides && (notes_.empty() || now < notes_at_)) return;
  for (const auto& [key, value] : notes_) add(key, value);
  bool said = false;
  while (!stopping_) {
    absl::Status status;
    const auto commit = [&](Store& store) { status = store.Commit({}, writes, Durability::kDisk); };
    hooks_.pulse->Pause();  // the commit thread answers for this wait
    const bool ran = disk_.Run(commit).ok();
    hooks_.pulse->Beat();
    if (ran && status.ok()) return notes_.clear();
    if (!decides) {
      notes_at_ = now + Seconds(1);
      return;
    }
    if (!std::exchange(said, true)) {
      hooks_.warn("a decision about membership cannot be written to disk, and will be retried: " +
                  std::string(status.message()));
    }
    if (ran) AnswerCallers(status);
    stopping_.WaitFor(kPersistAgain);
  }
}

void ControlThread::Carry(MembershipOutbox& out) {
  Persist(out.persists);
  if (stopping_) return;
  for (const std::string& sentence : out.log) hooks_.log(sentence);
  for (const std::string& sentence : out.warnings) hooks_.warn(sentence);
  if (out.new_layouts) {
    state_.SetLayouts(*out.new_layouts);
    hooks_.new_layouts(*out.new_layouts);
  }
  for (const auto& send : out.sends) hooks_.tell(send.to_address, send.message);
  for (auto& answer : out.answers) {
    const auto waiting = waiting_.find(answer.ticket);
    if (waiting == waiting_.end()) continue;
    if (answer.status.ok()) {
      waiting->second(std::move(answer.view));
    } else {
      waiting->second(std::move(answer.status));
    }
    waiting_.erase(waiting);
  }
  if (!membership_->removed().empty()) hooks_.has_left();
  if (!out.removed.empty()) hooks_.removed(out.removed);
  // Unlike a node that has left, this one is never reset.
  if (membership_->lost_side().must_stop()) hooks_.removed(membership_->lost_side().why_stopped());
  if (out.outlived != 0) hooks_.outlived(out.outlived);
  if (!out.older_copy.empty()) hooks_.older_copy(out.older_copy);
  out = {};
}

absl::StatusOr<std::map<std::string, std::string>> ControlThread::Load(Engine& engine) {
  std::map<std::string, std::string> persisted;
  const std::string begin(kMetaMembership);
  std::string end = begin;
  ++end.back();
  const absl::Status status =
      engine.Scan(Table::kMeta, {begin, end}, [&](std::string_view key, std::string_view value) {
        persisted[std::string(key)] = std::string(value);
        return true;
      });
  if (!status.ok()) return status;
  return persisted;
}

}  // namespace gyre
