// See handshake.h.
#include "handshake.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "schedule.h"
#include "sockets.h"

struct handshake {
  // Only for the main thread.
  struct connection *connection;  // nullptr once it has closed
  enum { STEP_IDLE, STEP_RUNNING, STEP_VERIFYING, STEP_FINISHED } state;
  struct handshake_thread *thread;  // nullptr unless a step is in flight

  // Owned by the thread while the state is RUNNING.
  struct job step;
  struct job verification;  // has no `run`; its completion asks for a verdict on `certificate`
  int fd;
  struct tls_session *session;
  struct tls_verifier verifier;
  enum handshake_status status;
  const X509 *certificate;
  int certificate_error;
  bool accepted;

  sem_t decided;  // posted after setting `accepted` or `canceled`
  atomic_bool canceled;
};

// --- on a handshake thread ---

static bool await_verdict(struct tls_verifier *verifier, const X509 *certificate, int error) {
  struct handshake *handshake = CONTAINER_OF(verifier, struct handshake, verifier);
  handshake->certificate = certificate;
  handshake->certificate_error = error;
  completions_add(&handshake->verification);
  while (sem_wait(&handshake->decided) < 0) continue;
  if (!handshake->canceled) return handshake->accepted;
  // Clients do not retry after an alert about their certificate, so the peer must not receive one.
  shutdown(handshake->fd, SHUT_WR);
  return false;
}

static void run_step(struct job *job) {
  struct handshake *handshake = CONTAINER_OF(job, struct handshake, step);
  handshake->status =
      handshake->canceled ? HANDSHAKE_PEER_CLOSED : tls_handshake(handshake->session, &handshake->verifier);
}

// --- on the main thread ---

// Returns the least loaded thread, after starting another if all are busy. Returns null if there is none.
static struct handshake_thread *choose_thread(struct reactor *reactor) {
  struct handshake_thread *best = &reactor->handshakes.threads[0];
  uint64_t max_threads = min_of(reactor->handoffs.max_threads, MAX_HANDSHAKE_THREADS);
  for (uint32_t i = 1; i < max_threads; i++)
    if (reactor->handshakes.threads[i].load < best->load) best = &reactor->handshakes.threads[i];
  if (!best->worker && (best->worker = worker_start(HANDSHAKE_NICENESS)))
    pthread_setname_np(best->worker->threads[0], "odradek-tls");
  if (!best->worker) best = &reactor->handshakes.threads[0];
  return best->worker ? best : nullptr;
}

int handshake_begin(struct reactor *reactor, struct connection *connection, SSL_CTX *context,
                    const char *server_name) {
  // Threads run until shutdown, so every step will find one.
  if (!choose_thread(reactor)) return -EAGAIN;
  struct handshake *handshake = malloc(sizeof *handshake);
  struct tls_session *session =
      handshake ? tls_open(connection->transport.fd, context, server_name) : nullptr;
  if (!session) {
    free(handshake);
    return -ENOMEM;
  }
  *handshake = (struct handshake){.connection = connection,
                                  .fd = connection->transport.fd,
                                  .step = {.run = run_step, .completions = &reactor->handshakes.reports},
                                  .verification = {.completions = &reactor->handshakes.reports},
                                  .session = session,
                                  .verifier = {await_verdict}};
  sem_init(&handshake->decided, 0, 0);
  connection->handshake = handshake;
  return 0;
}

static void handshake_free(struct handshake *handshake) {
  sem_destroy(&handshake->decided);
  free(handshake);
}

static void submit_step(struct reactor *reactor, struct handshake *handshake) {
  // Socket events set these again.
  handshake->connection->readable = handshake->connection->writable = false;
  handshake->thread = choose_thread(reactor);
  handshake->thread->load++;
  reactor->handshakes.steps_in_flight++;
  worker_submit(handshake->thread->worker, &handshake->step);
}

static void establish(struct reactor *reactor, struct connection *connection) {
  connection->transport.tls = connection->handshake->session;
  handshake_free(connection->handshake);
  connection->handshake = nullptr;
  connection->last_active_ms = hub_now_ms();
  // The first request may have been read together with the last handshake message.
  connection->readable = connection->writable = true;
  if (connection_has_work(connection)) connection_schedule(reactor, connection);
  reactor_rearm(reactor);
}

static int take_result(struct reactor *reactor, struct connection *connection) {
  enum handshake_status status = connection->handshake->status;
  connection->handshake->state = STEP_IDLE;
  if (status == HANDSHAKE_FAILED) return -tls_error(connection->handshake->session);
  if (status == HANDSHAKE_DONE) establish(reactor, connection);
  // The step may have missed what a socket event reported meanwhile, and epoll will not report it again.
  bool waits = status == HANDSHAKE_WAITING || status == HANDSHAKE_NO_HELLO;
  return waits && (connection->readable || connection->writable) ? HANDSHAKE_UNFINISHED : status;
}

int handshake_advance(struct reactor *reactor, struct connection *connection, struct tls_verifier *verifier) {
  struct handshake *handshake = connection->handshake;
  if (handshake->state == STEP_FINISHED) return take_result(reactor, connection);
  if (handshake->state == STEP_IDLE) submit_step(reactor, handshake);
  if (handshake->state == STEP_VERIFYING) {
    handshake->accepted = verifier->accepts(verifier, handshake->certificate, handshake->certificate_error);
    sem_post(&handshake->decided);
  }
  handshake->state = STEP_RUNNING;
  return HANDSHAKE_RUNNING;
}

static void cancel(struct handshake *handshake) {
  handshake->canceled = true;
  sem_post(&handshake->decided);
}

static void discard(struct handshake *handshake) {
  tls_close(handshake->session, true);
  socket_close(handshake->fd, CLOSE_LOCAL);
  handshake_free(handshake);
}

void handshake_abort(struct connection *connection) {
  struct handshake *handshake = connection->handshake;
  connection->handshake = nullptr;
  handshake->connection = nullptr;
  if (handshake->thread) cancel(handshake);
  else discard(handshake);
}

static void on_verification(struct reactor *reactor, struct handshake *handshake) {
  handshake->state = STEP_VERIFYING;
  if (handshake->connection) connection_wake(reactor, handshake->connection);
}

static void on_step_finished(struct reactor *reactor, struct handshake *handshake) {
  handshake->state = STEP_FINISHED;
  handshake->thread->load--;
  handshake->thread = nullptr;
  reactor->handshakes.steps_in_flight--;
  if (handshake->connection) connection_wake(reactor, handshake->connection);
  else discard(handshake);
}

void handshakes_poll(struct reactor *reactor) {
  if (reactor->handshakes.steps_in_flight == 0) return;
  for (struct job *job = completions_take(&reactor->handshakes.reports), *next; job; job = next) {
    next = job->next;
    if (job->run) on_step_finished(reactor, CONTAINER_OF(job, struct handshake, step));
    else on_verification(reactor, CONTAINER_OF(job, struct handshake, verification));
  }
}

void handshakes_stop(struct reactor *reactor) {
  for (uint32_t slot = 0; slot < reactor->slot_count; slot++)
    if (reactor->slots[slot] && reactor->slots[slot]->handshake) cancel(reactor->slots[slot]->handshake);
  for (uint32_t i = 0; i < MAX_HANDSHAKE_THREADS; i++) {
    struct handshake_thread *thread = &reactor->handshakes.threads[i];
    if (thread->worker) worker_stop(thread->worker);
    thread->worker = nullptr;
  }
  handshakes_poll(reactor);
}
