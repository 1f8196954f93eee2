// Tells ThreadSanitizer of Abseil's locks, whose library is not built with it: without this every value that
// a lock guards looks like a race. --wrap of the linker (deploy/cmake/folders.cmake) puts these in the place
// of the functions that we call.
#include <absl/synchronization/blocking_counter.h>
#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>
#include <absl/time/clock.h>
#include <sanitizer/tsan_interface.h>

extern "C" void AnnotateIgnoreReadsBegin(const char* file, int line);
extern "C" void AnnotateIgnoreReadsEnd(const char* file, int line);

#define REAL(name) asm("__real_" name)
#define WRAP(name) asm("__wrap_" name)
#define LOCK "_ZN4absl7debian35Mutex4LockEv"
#define LOCK_WHEN "_ZN4absl7debian35Mutex8LockWhenERKNS0_9ConditionE"
#define UNLOCK "_ZN4absl7debian35Mutex6UnlockEv"
#define READER_LOCK "_ZN4absl7debian35Mutex10ReaderLockEv"
#define READER_TRY_LOCK "_ZN4absl7debian35Mutex13ReaderTryLockEv"
#define READER_UNLOCK "_ZN4absl7debian35Mutex12ReaderUnlockEv"
#define AWAIT "_ZN4absl7debian35Mutex5AwaitERKNS0_9ConditionE"
#define AWAIT_UNTIL "_ZN4absl7debian35Mutex17AwaitWithDeadlineERKNS0_9ConditionENS0_4TimeE"
#define AWAIT_FOR "_ZN4absl7debian35Mutex16AwaitWithTimeoutERKNS0_9ConditionENS0_8DurationE"
#define AWAIT_SIGNAL "_ZN4absl7debian37CondVar4WaitEPNS0_5MutexE"
#define AWAIT_SIGNAL_FOR "_ZN4absl7debian37CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE"
#define NOTIFY "_ZN4absl7debian312Notification6NotifyEv"
#define WAIT "_ZNK4absl7debian312Notification19WaitForNotificationEv"
#define WAIT_FOR "_ZNK4absl7debian312Notification30WaitForNotificationWithTimeoutENS0_8DurationE"
#define COUNT_DOWN "_ZN4absl7debian315BlockingCounter14DecrementCountEv"
#define WAIT_FOR_ZERO "_ZN4absl7debian315BlockingCounter4WaitEv"

namespace gyre {
namespace {

// Whoever lets go of a lock looks at what others wait for, after it told that it let go.
bool Quietly(const absl::Condition* condition) {
  AnnotateIgnoreReadsBegin(__FILE__, __LINE__);
  const bool met = condition->Eval();
  AnnotateIgnoreReadsEnd(__FILE__, __LINE__);
  return met;
}

// Two readers may hold a lock at once, so one must not appear to come after the other. They release this
// second address, which only writers acquire.
void* ReadersOf(absl::Mutex* mutex) { return reinterpret_cast<char*>(mutex) + 1; }

void AcquireAsWriter(absl::Mutex* mutex) {
  __tsan_acquire(mutex);
  __tsan_acquire(ReadersOf(mutex));
}

}  // namespace

void RealLock(absl::Mutex* mutex) REAL(LOCK);
void Lock(absl::Mutex* mutex) WRAP(LOCK);
void Lock(absl::Mutex* mutex) {
  RealLock(mutex);
  AcquireAsWriter(mutex);
}

void RealUnlock(absl::Mutex* mutex) REAL(UNLOCK);
void Unlock(absl::Mutex* mutex) WRAP(UNLOCK);
void Unlock(absl::Mutex* mutex) {
  __tsan_release(mutex);
  RealUnlock(mutex);
}

void RealReaderLock(absl::Mutex* mutex) REAL(READER_LOCK);
void ReaderLock(absl::Mutex* mutex) WRAP(READER_LOCK);
void ReaderLock(absl::Mutex* mutex) {
  RealReaderLock(mutex);
  __tsan_acquire(mutex);
}

bool RealReaderTryLock(absl::Mutex* mutex) REAL(READER_TRY_LOCK);
bool ReaderTryLock(absl::Mutex* mutex) WRAP(READER_TRY_LOCK);
bool ReaderTryLock(absl::Mutex* mutex) {
  const bool locked = RealReaderTryLock(mutex);
  if (locked) __tsan_acquire(mutex);
  return locked;
}

void RealReaderUnlock(absl::Mutex* mutex) REAL(READER_UNLOCK);
void ReaderUnlock(absl::Mutex* mutex) WRAP(READER_UNLOCK);
void ReaderUnlock(absl::Mutex* mutex) {
  __tsan_release(ReadersOf(mutex));
  RealReaderUnlock(mutex);
}

void RealAwait(absl::Mutex* mutex, const absl::Condition& condition) REAL(AWAIT);
void Await(absl::Mutex* mutex, const absl::Condition& condition) WRAP(AWAIT);
void Await(absl::Mutex* mutex, const absl::Condition& condition) {
  __tsan_release(mutex);
  RealAwait(mutex, absl::Condition(&Quietly, &condition));
  AcquireAsWriter(mutex);
}

void LockWhen(absl::Mutex* mutex, const absl::Condition& condition) WRAP(LOCK_WHEN);
void LockWhen(absl::Mutex* mutex, const absl::Condition& condition) {
  Lock(mutex);
  Await(mutex, condition);
}

bool RealAwaitUntil(absl::Mutex* mutex, const absl::Condition& condition, absl::Time deadline)
    REAL(AWAIT_UNTIL);
bool AwaitUntil(absl::Mutex* mutex, const absl::Condition& condition, absl::Time deadline) WRAP(AWAIT_UNTIL);
bool AwaitUntil(absl::Mutex* mutex, const absl::Condition& condition, absl::Time deadline) {
  __tsan_release(mutex);
  const bool met = RealAwaitUntil(mutex, absl::Condition(&Quietly, &condition), deadline);
  AcquireAsWriter(mutex);
  return met;
}

bool AwaitFor(absl::Mutex* mutex, const absl::Condition& condition, absl::Duration time) WRAP(AWAIT_FOR);
bool AwaitFor(absl::Mutex* mutex, const absl::Condition& condition, absl::Duration time) {
  return AwaitUntil(mutex, condition, absl::Now() + time);
}

void RealAwaitSignal(absl::CondVar* signal, absl::Mutex* mutex) REAL(AWAIT_SIGNAL);
void AwaitSignal(absl::CondVar* signal, absl::Mutex* mutex) WRAP(AWAIT_SIGNAL);
void AwaitSignal(absl::CondVar* signal, absl::Mutex* mutex) {
  __tsan_release(mutex);
  RealAwaitSignal(signal, mutex);
  AcquireAsWriter(mutex);
}

bool RealAwaitSignalFor(absl::CondVar* signal, absl::Mutex* mutex, absl::Duration time)
    REAL(AWAIT_SIGNAL_FOR);
bool AwaitSignalFor(absl::CondVar* signal, absl::Mutex* mutex, absl::Duration time) WRAP(AWAIT_SIGNAL_FOR);
bool AwaitSignalFor(absl::CondVar* signal, absl::Mutex* mutex, absl::Duration time) {
  __tsan_release(mutex);
  const bool timed_out = RealAwaitSignalFor(signal, mutex, time);
  AcquireAsWriter(mutex);
  return timed_out;
}

void RealNotify(absl::Notification* notification) REAL(NOTIFY);
void Notify(absl::Notification* notification) WRAP(NOTIFY);
void Notify(absl::Notification* notification) {
  __tsan_release(notification);
  RealNotify(notification);
}

void RealWait(absl::Notification* notification) REAL(WAIT);
void Wait(absl::Notification* notification) WRAP(WAIT);
void Wait(absl::Notification* notification) {
  RealWait(notification);
  __tsan_acquire(notification);
}

bool RealWaitFor(absl::Notification* notification, absl::Duration time) REAL(WAIT_FOR);
bool WaitFor(absl::Notification* notification, absl::Duration time) WRAP(WAIT_FOR);
bool WaitFor(absl::Notification* notification, absl::Duration time) {
  const bool notified = RealWaitFor(notification, time);
  if (notified) __tsan_acquire(notification);
  return notified;
}

bool RealCountDown(absl::BlockingCounter* counter) REAL(COUNT_DOWN);
bool CountDown(absl::BlockingCounter* counter) WRAP(COUNT_DOWN);
bool CountDown(absl::BlockingCounter* counter) {
  __tsan_release(counter);
  return RealCountDown(counter);
}

void RealWaitForZero(absl::BlockingCounter* counter) REAL(WAIT_FOR_ZERO);
void WaitForZero(absl::BlockingCounter* counter) WRAP(WAIT_FOR_ZERO);
void WaitForZero(absl::BlockingCounter* counter) {
  RealWaitForZero(counter);
  __tsan_acquire(counter);
}

}  // namespace gyre
