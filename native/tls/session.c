// See session.h.
//
//     socket ──recv──▶ input ──BIO──▶ SSL_read ──▶ the caller's buffers
//     the caller's buffers and files ──▶ staged ──▶ SSL_write ──BIO──▶ output ──send──▶ socket
//
// The BIO accepts every write, so OpenSSL never has to repeat one. It reports EOF and socket errors as "try
// again", so OpenSSL can still send on a half-closed connection. A missing close_notify is not an error,
// because frames carry their own length.
#include "session.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "byte-queue.h"

enum {
  // A record's header ends with the 16-bit length of its body.
  RECORD_HEADER_BYTES = 5,
  MAX_RECORD_PLAINTEXT_BYTES = 16 << 10,
  // Maximum bytes per system call.
  BATCH_BYTES = 256 << 10,
  // Sends stop at BATCH_BYTES, so only a peer that provokes alerts without reading them reaches this limit.
  MAX_OUTPUT_BYTES = 2 * BATCH_BYTES,
  // Socket reads per call beyond those needed to fill the caller's buffers. The limit keeps a stream of
  // records without application data from occupying the thread.
  EXTRA_READS = 3,
  // The index of the verifier in an SSL's extra data. OpenSSL reserves it for the application.
  VERIFIER_INDEX = 0,
};

struct tls_session {
  SSL *ssl;
  int fd;
  struct byte_queue input, output;  // ciphertext
  struct byte_queue staged;         // plaintext, collected so that small parts share a record
  // The incomplete record at the end of what was read: its bytes so far, and the length from its header.
  size_t partial_bytes;
  uint16_t partial_length;
  // State of the current receive or handshake step.
  size_t wanted_bytes, reads_left;
  bool has_plaintext, socket_drained;
  bool established, received_any, sent_any, input_ended;
  int read_errno;  // reported once the input before it is consumed
  bool failed;     // by a fatal TLS error, after which OpenSSL must not be called
  int error;       // OpenSSL's code for that error
  bool output_blocked, output_ended;
  bool has_input, send_needs_input;
};

static size_t min_size(size_t a, size_t b) { return a < b ? a : b; }

static int fail_with(int error) {
  errno = error;
  return -1;
}

static void record_failure(struct tls_session *session) {
  session->failed = true;
  session->error = openssl_take_error();
  byte_queue_clear(&session->input);
  byte_queue_clear(&session->staged);
}

// --- the BIO between OpenSSL and the queues ---

// Follows the record boundaries, because OpenSSL does not reveal how much of a record it holds. Only the
// socket's low-water mark depends on the result.
static void track_records(struct tls_session *session, const uint8_t *data, size_t length) {
  for (size_t offset = 0; offset < length;) {
    while (session->partial_bytes < RECORD_HEADER_BYTES) {
      if (offset == length) return;
      session->partial_length = (uint16_t)(session->partial_length << 8 | data[offset++]);
      session->partial_bytes++;
    }
    size_t missing = RECORD_HEADER_BYTES + session->partial_length - session->partial_bytes;
    session->partial_bytes = missing <= length - offset ? 0 : session->partial_bytes + length - offset;
    offset += missing;
  }
}

// Reads from the socket into the empty input queue. Returns false if the current call gets no more input.
static bool fill_input(struct tls_session *session) {
  if (session->input_ended || session->read_errno != 0 || session->reads_left == 0) return false;
  // After a short read the socket is empty. Without plaintext to return, read again anyway: the result will
  // be EAGAIN, which tells the caller that no EOF is pending.
  if (session->socket_drained && session->has_plaintext) return false;
  session->reads_left--;
  // Read little more than the caller takes, so that the input of a muted connection stays in the kernel.
  size_t length = min_size(session->wanted_bytes + MAX_RECORD_PLAINTEXT_BYTES, BATCH_BYTES);
  uint8_t *target = byte_queue_reserve(&session->input, length);
  ssize_t count;
  do count = target ? recv(session->fd, target, length, 0) : fail_with(ENOMEM);
  while (count < 0 && errno == EINTR);
  session->socket_drained = count < (ssize_t)length;
  if (count > 0) {
    track_records(session, target, (size_t)count);
    session->input.end += (size_t)count;
    session->received_any = true;
  } else if (count == 0) {
    session->input_ended = true;
  } else if (errno != EAGAIN) {
    session->read_errno = errno;
  }
  return count > 0;
}

static int bio_read(BIO *bio, char *target, size_t capacity, size_t *count) {
  struct tls_session *session = openssl.BIO_get_data(bio);
  struct byte_queue *input = &session->input;
  if (byte_queue_length(input) == 0 && !fill_input(session)) {
    openssl.BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
    *count = 0;
    return 0;
  }
  *count = min_size(capacity, byte_queue_length(input));
  memcpy(target, input->data + input->start, *count);
  input->start += *count;
  return 1;
}

static int bio_write(BIO *bio, const char *data, size_t length, size_t *count) {
  struct tls_session *session = openssl.BIO_get_data(bio);
  openssl.BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
  bool queued = byte_queue_length(&session->output) + length <= MAX_OUTPUT_BYTES &&
                byte_queue_append(&session->output, data, length);
  session->sent_any = true;
  *count = queued ? length : 0;
  return queued;
}

static long bio_control(BIO *bio, int command, long number, void *pointer) {
  (void)bio, (void)number, (void)pointer;
  return command == BIO_CTRL_FLUSH;
}

static pthread_once_t bio_method_once = PTHREAD_ONCE_INIT;
static BIO_METHOD *bio_method;

static void create_bio_method(void) {
  bio_method = openssl.BIO_meth_new(openssl.BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "odradek transport");
  if (!bio_method) return;
  openssl.BIO_meth_set_read_ex(bio_method, bio_read);
  openssl.BIO_meth_set_write_ex(bio_method, bio_write);
  openssl.BIO_meth_set_ctrl(bio_method, bio_control);
}

// --- sending ---

size_t tls_output_bytes(const struct tls_session *session) {
  return byte_queue_length(&session->staged) + byte_queue_length(&session->output);
}

static bool encrypt_bytes(struct tls_session *session, const void *data, size_t length) {
  size_t written;
  // SSL_write does not consult the error queue, so errors that Node left there need no clearing first.
  if (openssl.SSL_write_ex(session->ssl, data, length, &written)) return true;
  record_failure(session);
  return false;
}

static bool encrypt_staged(struct tls_session *session) {
  struct byte_queue *staged = &session->staged;
  size_t length = byte_queue_length(staged);
  bool encrypted = length == 0 || encrypt_bytes(session, staged->data + staged->start, length);
  byte_queue_clear(staged);
  return encrypted;
}

// Writes the output queue to the socket. Returns 0 once it is empty.
static int write_output(struct tls_session *session) {
  struct byte_queue *output = &session->output;
  int error = 0;
  while (byte_queue_length(output) > 0 && error == 0) {
    ssize_t count = send(session->fd, output->data + output->start, byte_queue_length(output), MSG_NOSIGNAL);
    if (count >= 0) output->start += (size_t)count;
    else if (errno != EINTR) error = errno;
  }
  session->output_blocked = error != 0;
  byte_queue_park(output);
  return error == 0 ? 0 : fail_with(error);
}

int tls_flush(struct tls_session *session) {
  if (session->failed || !encrypt_staged(session)) return fail_with(EPROTO);
  return write_output(session);
}

static int finish_message(struct tls_session *session);

// Returns how much more plaintext the current batch takes, after flushing it if it is full. Returns -1 if it
// cannot take any yet.
static ssize_t batch_room(struct tls_session *session) {
  if (session->send_needs_input && finish_message(session) < 0) return -1;
  bool full = session->failed || session->output_blocked || tls_output_bytes(session) >= BATCH_BYTES;
  if (full && tls_flush(session) < 0) return -1;
  return BATCH_BYTES - (ssize_t)tls_output_bytes(session);
}

// Adds bytes to the current batch and returns how many it took, or -1.
static ssize_t add_bytes(struct tls_session *session, const uint8_t *data, size_t length) {
  ssize_t room = batch_room(session);
  if (room < 0) return -1;
  length = min_size(length, (size_t)room);
  if (length < MAX_RECORD_PLAINTEXT_BYTES)
    return byte_queue_append(&session->staged, data, length) ? (ssize_t)length : fail_with(ENOMEM);
  bool encrypted = encrypt_staged(session) && encrypt_bytes(session, data, length);
  return encrypted ? (ssize_t)length : fail_with(EPROTO);
}

// Adds a part of a file to the current batch and returns its length, 0 at the end of the file, or -1.
static ssize_t add_file(struct tls_session *session, int fd, int64_t position, size_t length) {
  struct byte_queue *staged = &session->staged;
  ssize_t room = batch_room(session), count;
  if (room < 0) return -1;
  length = min_size(length, (size_t)room);
  uint8_t *target = byte_queue_reserve(staged, length);
  if (!target) return fail_with(ENOMEM);
  do count = pread(fd, target, length, position);
  while (count < 0 && errno == EINTR);
  if (count > 0) staged->end += (size_t)count;
  return count;
}

// As with a socket, an error after partial progress is reported by the next call.
static ssize_t finish_send(size_t total, ssize_t last_result) {
  return total > 0 ? (ssize_t)total : last_result;
}

ssize_t tls_send(struct tls_session *session, const struct iovec *vectors, int count) {
  size_t total = 0;
  for (const struct iovec *vector = vectors; vector < vectors + count; vector++) {
    const uint8_t *data = vector->iov_base;
    for (size_t offset = 0; offset < vector->iov_len;) {
      ssize_t added = add_bytes(session, data + offset, vector->iov_len - offset);
      if (added < 0) return finish_send(total, -1);
      offset += (size_t)added;
      total += (size_t)added;
    }
  }
  return finish_send(total, 0);
}

ssize_t tls_send_file(struct tls_session *session, int fd, int64_t position, size_t length) {
  size_t total = 0;
  while (total < length) {
    ssize_t added = add_file(session, fd, position + (int64_t)total, length - total);
    if (added <= 0) return finish_send(total, added);
    total += (size_t)added;
  }
  return finish_send(total, 0);
}

// --- receiving ---

static void begin_input(struct tls_session *session, size_t wanted_bytes) {
  session->wanted_bytes = wanted_bytes;
  session->reads_left = wanted_bytes / BATCH_BYTES + EXTRA_READS;
  session->has_plaintext = session->socket_drained = false;
  // SSL_get_error would mistake an error that Node left in the queue for a failure of this session.
  if (openssl.ERR_peek_error()) openssl.ERR_clear_error();
}

static void end_input(struct tls_session *session) {
  session->reads_left = 0;
  byte_queue_park(&session->input);
  // Sends handshake messages and alerts. If the socket fails, the next flush reports it.
  if (byte_queue_length(&session->output) > 0) write_output(session);
}

// Classifies the result of an OpenSSL call that did not succeed.
static void note_interruption(struct tls_session *session, int result) {
  int kind = openssl.SSL_get_error(session->ssl, result);
  if (kind == SSL_ERROR_ZERO_RETURN) session->input_ended = true;
  else if (kind != SSL_ERROR_WANT_READ) record_failure(session);
}

// Decrypts into one buffer and returns the number of bytes.
static size_t decrypt_into(struct tls_session *session, uint8_t *target, size_t capacity) {
  size_t total = 0, count;
  while (total < capacity && !session->failed) {
    if (!openssl.SSL_read_ex(session->ssl, target + total, capacity - total, &count)) {
      note_interruption(session, 0);
      break;
    }
    total += count;
    session->wanted_bytes -= count;
    session->has_plaintext = true;
  }
  return total;
}

ssize_t tls_receive(struct tls_session *session, const struct iovec *vectors, int count) {
  size_t capacity = 0, total = 0;
  for (int i = 0; i < count; i++) capacity += vectors[i].iov_len;
  begin_input(session, capacity);
  for (int i = 0; i < count; i++) {
    size_t decrypted = decrypt_into(session, vectors[i].iov_base, vectors[i].iov_len);
    total += decrypted;
    if (decrypted < vectors[i].iov_len) break;
  }
  end_input(session);
  session->send_needs_input = !session->failed && openssl.SSL_in_init(session->ssl);
  session->has_input = total == capacity || !session->socket_drained || session->input_ended ||
                       session->read_errno != 0 || session->failed;
  if (total > 0) return (ssize_t)total;
  if (session->failed) return fail_with(EPROTO);
  if (session->read_errno != 0) return fail_with(session->read_errno);
  return session->input_ended ? 0 : fail_with(EAGAIN);
}

// Reads the rest of a post-handshake message, such as a session ticket that spans several records. OpenSSL
// encrypts nothing until then, and a muted connection would not receive it. Returns 0 once it is complete.
static int finish_message(struct tls_session *session) {
  begin_input(session, BATCH_BYTES);
  int result = openssl.SSL_do_handshake(session->ssl);
  if (result != 1) note_interruption(session, result);
  end_input(session);
  session->has_input = true;
  session->send_needs_input = result != 1 && !session->failed;
  if (result == 1) return 0;
  if (session->failed) return fail_with(EPROTO);
  if (session->read_errno != 0) return fail_with(session->read_errno);
  // No message is longer than a full read.
  return fail_with(session->input_ended || !session->socket_drained ? EPIPE : EAGAIN);
}

bool tls_has_input(const struct tls_session *session) { return session->has_input; }
bool tls_send_needs_input(const struct tls_session *session) { return session->send_needs_input; }
size_t tls_buffered_input_bytes(const struct tls_session *session) { return session->partial_bytes; }

// --- handshake and shutdown ---

// Replaces OpenSSL's chain verification, so that a rejection by the verifier also produces an alert.
static int verify_chain(X509_STORE_CTX *chain, void *unused) {
  (void)unused;
  const SSL *ssl = openssl.X509_STORE_CTX_get_ex_data(chain, openssl.SSL_get_ex_data_X509_STORE_CTX_idx());
  struct tls_verifier *verifier = openssl.SSL_get_ex_data(ssl, VERIFIER_INDEX);
  bool valid = openssl.X509_verify_cert(chain) > 0;
  int error = valid ? X509_V_OK : openssl.X509_STORE_CTX_get_error(chain);
  if (!valid && error == X509_V_OK) error = X509_V_ERR_UNSPECIFIED;
  bool accepted = verifier && verifier->accepts(verifier, openssl.X509_STORE_CTX_get0_cert(chain), error);
  openssl.ERR_clear_error();
  // The error code selects the alert. A certificate from another CA with a trusted CA's name should get
  // `unknown_ca`, not the misleading `decrypt_error`.
  if (error == X509_V_ERR_CERT_SIGNATURE_FAILURE) error = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
  openssl.X509_STORE_CTX_set_error(chain, accepted ? X509_V_OK : valid ? X509_V_ERR_CERT_REJECTED : error);
  return accepted;
}

void tls_install_verifier(SSL_CTX *context) {
  openssl.SSL_CTX_set_cert_verify_callback(context, verify_chain, nullptr);
}

struct tls_session *tls_open(int fd, SSL_CTX *context, const char *server_name) {
  pthread_once(&bio_method_once, create_bio_method);
  struct tls_session *session = calloc(1, sizeof *session);
  SSL *ssl = session && bio_method ? openssl.SSL_new(context) : nullptr;
  bool named = ssl && (!*server_name || openssl.SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME,
                                                         TLSEXT_NAMETYPE_host_name, (char *)server_name));
  BIO *bio = named ? openssl.BIO_new(bio_method) : nullptr;
  if (!bio) {
    openssl.SSL_free(ssl);
    openssl.ERR_clear_error();
    free(session);
    return nullptr;
  }
  openssl.BIO_set_data(bio, session);
  openssl.BIO_set_init(bio, 1);
  openssl.SSL_set_bio(ssl, bio, bio);
  if (openssl.SSL_is_server(ssl)) openssl.SSL_set_accept_state(ssl);
  else openssl.SSL_set_connect_state(ssl);
  session->ssl = ssl;
  session->fd = fd;
  return session;
}

// Sends the rest of the alert, followed by EOF.
static void end_output(struct tls_session *session) {
  if (session->output_ended || write_output(session) < 0) return;
  shutdown(session->fd, SHUT_WR);
  session->output_ended = true;
}

// Whether a client has sent its ClientHello and given up. Its EOF is behind that message, so reading would
// notice it only after the expensive signature. Other input is read, so that its error can be reported.
static bool is_abandoned(const struct tls_session *session) {
  enum { RECORD_TYPE_HANDSHAKE = 22 };
  struct pollfd socket = {.fd = session->fd, .events = POLLRDHUP};
  uint8_t type;
  return !session->sent_any && !session->received_any && poll(&socket, 1, 0) > 0 &&
         recv(session->fd, &type, 1, MSG_PEEK | MSG_DONTWAIT) == 1 && type == RECORD_TYPE_HANDSHAKE;
}

enum handshake_status tls_handshake(struct tls_session *session, struct tls_verifier *verifier) {
  if (is_abandoned(session)) return HANDSHAKE_PEER_CLOSED;
  bool failed_earlier = session->failed;
  begin_input(session, 0);
  if (failed_earlier) {
    while (fill_input(session)) session->input.start = session->input.end;
  } else {
    openssl.SSL_set_ex_data(session->ssl, VERIFIER_INDEX, verifier);
    int result = openssl.SSL_do_handshake(session->ssl);
    openssl.SSL_set_ex_data(session->ssl, VERIFIER_INDEX, nullptr);
    session->established = result == 1;
    if (!session->established) note_interruption(session, result);
    openssl.ERR_clear_error();
  }
  bool out_of_reads = session->reads_left == 0;
  end_input(session);
  if (session->established) return HANDSHAKE_DONE;
  if (session->failed) end_output(session);
  if (session->failed && !failed_earlier) return HANDSHAKE_FAILED;
  if (session->input_ended || session->read_errno != 0)
    return session->received_any ? HANDSHAKE_PEER_CLOSED : HANDSHAKE_PEER_SILENT;
  if (out_of_reads) return HANDSHAKE_UNFINISHED;
  return session->sent_any ? HANDSHAKE_WAITING : HANDSHAKE_NO_HELLO;
}

int tls_error(const struct tls_session *session) { return session->error; }

void tls_close(struct tls_session *session, bool notify) {
  if (notify && session->established && !session->failed && tls_output_bytes(session) == 0) {
    openssl.SSL_shutdown(session->ssl);
    write_output(session);
  }
  openssl.SSL_free(session->ssl);
  openssl.ERR_clear_error();
  byte_queue_clear(&session->input);
  byte_queue_clear(&session->output);
  byte_queue_clear(&session->staged);
  free(session);
}
