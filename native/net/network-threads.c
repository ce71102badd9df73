// Scheduling of transfers on network threads. See network-threads.h.
#include "network-threads.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

enum { EVENTS_PER_WAIT = 64 };

struct network_thread {
  struct network_threads *pool;
  pthread_t thread;
  int epoll_fd, event_fd;
  uint32_t load;  // transfers that the main thread has not taken back; only for the main thread
  // Guarded by the pool's mutex.
  struct link urgent, normal;  // runnable transfers
  bool ran_urgent;             // whether the last quantum went to an urgent transfer
  uint32_t waiting_count;
  uint64_t recall_count;
  bool sleeping, stopping;
};

struct network_threads {
  struct hub *hub;
  pthread_mutex_t mutex;
  pthread_cond_t recalled;  // signaled when a recalled transfer stops running
  struct link done;
  struct network_thread threads[MAX_NETWORK_THREADS];
  uint32_t count;
};

// --- on a network thread ---

// Sockets are level-triggered, so an event can be discarded without losing it.
static bool watch(struct transfer *transfer) {
  struct epoll_event event = {.events = transfer->direction == DIRECTION_RECEIVE ? EPOLLIN : EPOLLOUT,
                              .data.ptr = transfer};
  if (!transfer->watched)
    transfer->watched =
        epoll_ctl(transfer->thread->epoll_fd, EPOLL_CTL_ADD, transfer->transport->fd, &event) == 0;
  return transfer->watched;
}

static void unwatch(struct transfer *transfer) {
  if (transfer->watched)
    epoll_ctl(transfer->thread->epoll_fd, EPOLL_CTL_DEL, transfer->transport->fd, nullptr);
  transfer->watched = false;
}

static void make_runnable(struct transfer *transfer) {
  struct network_thread *thread = transfer->thread;
  transfer->state = TRANSFER_RUNNABLE;
  link_append(transfer->urgent ? &thread->urgent : &thread->normal, &transfer->link);
}

static bool has_runnable(const struct network_thread *thread) {
  return !link_empty(&thread->urgent) || !link_empty(&thread->normal);
}

// The two queues take turns, so that neither starves, and an urgent transfer does not wait for all others.
static struct transfer *take_runnable(struct network_thread *thread) {
  thread->ran_urgent = !link_empty(&thread->urgent) && (!thread->ran_urgent || link_empty(&thread->normal));
  struct link *first = thread->ran_urgent ? thread->urgent.next : thread->normal.next;
  link_remove(first);
  return CONTAINER_OF(first, struct transfer, link);
}

// Makes the transfers whose sockets are ready runnable, and sleeps if there is nothing to run. Releases the
// mutex meanwhile.
static void poll_sockets(struct network_thread *thread) {
  struct epoll_event events[EVENTS_PER_WAIT];
  uint64_t recall_count = thread->recall_count;
  bool sleep = thread->sleeping = !has_runnable(thread);
  pthread_mutex_unlock(&thread->pool->mutex);
  int count = epoll_wait(thread->epoll_fd, events, EVENTS_PER_WAIT, sleep ? -1 : 0);
  pthread_mutex_lock(&thread->pool->mutex);
  thread->sleeping = false;
  // An event may point to a transfer that has been recalled and freed.
  if (thread->recall_count != recall_count) return;
  for (int i = 0; i < count; i++) {
    struct transfer *transfer = events[i].data.ptr;
    if (!transfer || transfer->state != TRANSFER_WAITING) continue;
    thread->waiting_count--;
    make_runnable(transfer);
  }
}

// Hands the transfer to the main thread. Releases the mutex meanwhile.
static void finish(struct network_threads *pool, struct transfer *transfer) {
  unwatch(transfer);
  // If the list is not empty, a wakeup is already pending.
  bool wake = link_empty(&pool->done);
  transfer->state = TRANSFER_DONE;
  link_append(&pool->done, &transfer->link);
  if (transfer->recalled) pthread_cond_signal(&pool->recalled);
  if (!wake) return;
  // The main thread may preempt this one, and would then block on the mutex.
  pthread_mutex_unlock(&pool->mutex);
  hub_wake(pool->hub);
  pthread_mutex_lock(&pool->mutex);
}

// Runs one quantum of the next runnable transfer. Releases the mutex meanwhile.
static void run_next(struct network_thread *thread) {
  struct network_threads *pool = thread->pool;
  struct transfer *transfer = take_runnable(thread);
  transfer->state = TRANSFER_RUNNING;
  pthread_mutex_unlock(&pool->mutex);
  uint64_t transferred = transfer->transferred;
  size_t output_bytes = transport_output_bytes(transfer->transport);
  enum transfer_outcome outcome = transfer_run(transfer);
  if (outcome == TRANSFER_BLOCKED && !watch(transfer)) outcome = transfer_fail(transfer, CLOSE_RESET, errno);
  if (outcome == TRANSFER_ENDED) unwatch(transfer);
  pthread_mutex_lock(&pool->mutex);
  // Writing what TLS had collected is activity too.
  if (transfer->transferred > transferred || transport_output_bytes(transfer->transport) < output_bytes)
    transfer->last_active_ms = hub_now_ms();
  if (outcome == TRANSFER_ENDED || transfer->recalled) {
    finish(pool, transfer);
  } else if (outcome == TRANSFER_YIELDED) {
    make_runnable(transfer);
  } else {
    transfer->state = TRANSFER_WAITING;
    thread->waiting_count++;
  }
}

static void *thread_main(void *data) {
  struct network_thread *thread = data;
  pthread_setname_np(pthread_self(), "odradek-network");
  pthread_mutex_lock(&thread->pool->mutex);
  while (!thread->stopping) {
    if (!has_runnable(thread) || thread->waiting_count > 0) poll_sockets(thread);
    if (has_runnable(thread)) run_next(thread);
  }
  pthread_mutex_unlock(&thread->pool->mutex);
  return nullptr;
}

// --- on the main thread ---

static void wake(const struct network_thread *thread) { eventfd_write(thread->event_fd, 1); }

static void close_descriptors(const struct network_thread *thread) {
  if (thread->epoll_fd >= 0) close(thread->epoll_fd);
  if (thread->event_fd >= 0) close(thread->event_fd);
}

// Returns null on failure.
static struct network_thread *add_thread(struct network_threads *pool) {
  struct network_thread *thread = &pool->threads[pool->count];
  *thread = (struct network_thread){.pool = pool,
                                    .epoll_fd = epoll_create1(EPOLL_CLOEXEC),
                                    .event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  link_init(&thread->urgent);
  link_init(&thread->normal);
  // Edge-triggered, so the eventfd never needs to be read.
  struct epoll_event event = {.events = EPOLLIN | EPOLLET, .data.ptr = nullptr};
  if (epoll_ctl(thread->epoll_fd, EPOLL_CTL_ADD, thread->event_fd, &event) < 0 ||
      !thread_start(&thread->thread, thread_main, thread)) {
    close_descriptors(thread);
    return nullptr;
  }
  pool->count++;
  return thread;
}

static struct network_thread *choose_thread(struct network_threads *pool, uint32_t max_threads) {
  struct network_thread *best = nullptr;
  for (uint32_t i = 0; i < pool->count; i++)
    if (!best || pool->threads[i].load < best->load) best = &pool->threads[i];
  bool can_add = pool->count < max_threads && pool->count < MAX_NETWORK_THREADS;
  struct network_thread *added = can_add && (!best || best->load > 0) ? add_thread(pool) : nullptr;
  return added ? added : best;
}

struct network_threads *network_threads_new(struct hub *hub) {
  struct network_threads *pool = calloc(1, sizeof *pool);
  if (!pool) return nullptr;
  pool->hub = hub;
  pthread_mutex_init(&pool->mutex, nullptr);
  pthread_cond_init(&pool->recalled, nullptr);
  link_init(&pool->done);
  return pool;
}

void network_threads_free(struct network_threads *pool) {
  for (uint32_t i = 0; i < pool->count; i++) {
    struct network_thread *thread = &pool->threads[i];
    pthread_mutex_lock(&pool->mutex);
    thread->stopping = true;
    pthread_mutex_unlock(&pool->mutex);
    wake(thread);
    pthread_join(thread->thread, nullptr);
    close_descriptors(thread);
  }
  pthread_mutex_destroy(&pool->mutex);
  pthread_cond_destroy(&pool->recalled);
  free(pool);
}

bool network_threads_submit(struct network_threads *pool, struct transfer *transfer, uint32_t max_threads) {
  struct network_thread *thread = transfer->thread = choose_thread(pool, max_threads);
  if (!thread) return false;
  thread->load++;
  pthread_mutex_lock(&pool->mutex);
  make_runnable(transfer);
  bool was_sleeping = thread->sleeping;
  thread->sleeping = false;
  pthread_mutex_unlock(&pool->mutex);
  if (was_sleeping) wake(thread);
  return true;
}

// Removes a transfer that is not running from the pool.
static void detach(struct transfer *transfer) {
  struct network_thread *thread = transfer->thread;
  if (transfer->state == TRANSFER_WAITING) thread->waiting_count--;
  if (transfer->watched) thread->recall_count++;
  unwatch(transfer);
  link_remove(&transfer->link);
  thread->load--;
}

struct transfer *network_threads_take(struct network_threads *pool) {
  pthread_mutex_lock(&pool->mutex);
  struct transfer *transfer =
      link_empty(&pool->done) ? nullptr : CONTAINER_OF(pool->done.next, struct transfer, link);
  if (transfer) detach(transfer);
  pthread_mutex_unlock(&pool->mutex);
  return transfer;
}

bool network_threads_recall(struct network_threads *pool, struct transfer *transfer, bool wait) {
  pthread_mutex_lock(&pool->mutex);
  transfer->recalled = true;
  while (wait && transfer->state == TRANSFER_RUNNING) pthread_cond_wait(&pool->recalled, &pool->mutex);
  bool is_back = transfer->state != TRANSFER_RUNNING;
  if (is_back) detach(transfer);
  pthread_mutex_unlock(&pool->mutex);
  return is_back;
}

double network_threads_last_active_ms(struct network_threads *pool, const struct transfer *transfer) {
  pthread_mutex_lock(&pool->mutex);
  double last_active_ms = transfer->last_active_ms;
  pthread_mutex_unlock(&pool->mutex);
  return last_active_ms;
}
