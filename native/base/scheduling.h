// Thread scheduling.
#ifndef ODRADEK_SCHEDULING_H
#define ODRADEK_SCHEDULING_H

// Lowers the priority of a thread in this process (0 for the caller). Raises its niceness and selects
// SCHED_BATCH, so that it does not preempt the running thread on wakeup. Returns 0 or a negative errno.
int thread_lower_priority(int thread, int niceness);

// Returns how often the calling thread has blocked. Being preempted does not count.
long thread_sleep_count(void);

#endif
