// Batch validation and its bindings for the JS thread. See validator.h.
#include "validator.h"

#include "batch.h"

// Compressed input counts as this many bytes of work, so that input that yields no output also ends a step.
enum { INPUT_WEIGHT = 4 };

size_t verify_checksums(struct bytes batches) {
  struct bytes rest = batches;
  for (size_t size; (size = batch_size(rest)) > 0; rest.data += size, rest.length -= size)
    if (batch_crc((struct bytes){rest.data, size}) != read_u32(rest.data + BATCH_CRC)) break;
  return batches.length - rest.length;
}

void validator_begin(struct validator *validator, struct bytes batch, uint64_t max_output_bytes) {
  validator->batch = batch;
  validator->max_output_bytes = max_output_bytes;
  validator->started = false;
}

static bool start(struct validator *validator) {
  struct bytes batch = validator->batch;
  if (batch.length == 0 || batch_size(batch) != batch.length) return false;
  validator->crc = UINT32_MAX;
  validator->crc_position = batch.data + BATCH_ATTRIBUTES;
  record_stream_start(&validator->records, (int32_t)read_u32(batch.data + BATCH_RECORD_COUNT));
  enum codec codec = batch.data[BATCH_ATTRIBUTES + 1] & CODEC_MASK;
  struct bytes input = {batch.data + BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES};
  validator->started = decompressor_start(&validator->decompressor, codec, input);
  return validator->started;
}

// Extends the CRC to `end` and returns the number of bytes added.
static size_t extend_crc(struct validator *validator, const uint8_t *end) {
  size_t length = (size_t)(end - validator->crc_position);
  validator->crc = crc32c_fastest()(validator->crc, validator->crc_position, length);
  validator->crc_position = end;
  return length;
}

static enum verdict run(struct validator *validator, uint64_t work_bytes, double *result) {
  struct decompressor *decompressor = &validator->decompressor;
  for (uint64_t work = 0; work < work_bytes;) {
    if (!validator->started && !start(validator)) return VERDICT_DECLINED;
    struct bytes chunk;
    enum stream_status status = decompressor_next(decompressor, &chunk);
    if (status == STREAM_DECLINED) return VERDICT_DECLINED;
    if (status == STREAM_RESTART) {
      validator->started = false;
      continue;
    }
    // The CRC follows the decompressor, so the input is read from memory only once.
    const uint8_t *consumed = status == STREAM_END ? decompressor->end : decompressor->position;
    size_t input_bytes = extend_crc(validator, consumed);
    bool compressed = decompressor->codec != CODEC_NONE;
    if (compressed && decompressor->output_bytes > validator->max_output_bytes) return VERDICT_DECLINED;
    if (!record_stream_feed(&validator->records, chunk)) return VERDICT_DECLINED;
    if (status == STREAM_END) {
      if (~validator->crc != read_u32(validator->batch.data + BATCH_CRC)) return VERDICT_DECLINED;
      return record_stream_finish(&validator->records, result) ? VERDICT_VALID : VERDICT_DECLINED;
    }
    work += chunk.length + (compressed ? INPUT_WEIGHT * input_bytes : 0);
  }
  return VERDICT_UNFINISHED;
}

enum verdict validator_run(struct validator *validator, uint64_t work_bytes, double *result) {
  enum verdict verdict = run(validator, work_bytes, result);
  if (verdict == VERDICT_UNFINISHED) return verdict;
  decompressor_finish(&validator->decompressor);
  validator_begin(validator, (struct bytes){nullptr, 0}, 0);
  return verdict;
}

// A validator that belongs to the JS thread.
struct js_validator {
  struct validator validator;
  double *result;  // shared with JS
  napi_ref shared;
};

static void finalize(napi_env env, void *data, void *hint) {
  (void)hint;
  struct js_validator *self = data;
  decompressor_release(&self->validator.decompressor);
  napi_delete_reference(env, self->shared);
  free(self);
}

// validatorOpen(result) -> handle
static napi_value validator_open(napi_env env, napi_callback_info info) {
  napi_value arguments[1], handle;
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  struct bytes result = addon_bytes(env, arguments[0]);
  if (result.length < WALK_RESULT_FIELDS * sizeof(double)) addon_throw(env, "the shared memory is too small");
  if (addon_exception_pending(env)) return nullptr;
  struct js_validator *self = calloc(1, sizeof *self);
  if (!self || napi_create_reference(env, arguments[0], 1, &self->shared) != napi_ok) {
    free(self);
    addon_throw(env, "out of memory");
    return nullptr;
  }
  self->result = (double *)(void *)result.data;
  TRY(napi_create_external(env, self, finalize, nullptr, &handle));
  return handle;
}

static napi_value run_step(napi_env env, struct js_validator *self, int64_t work_bytes) {
  napi_value verdict;
  TRY(napi_create_int32(env, validator_run(&self->validator, (uint64_t)work_bytes, self->result), &verdict));
  return verdict;
}

// validatorStart(handle, buffer, start, end, maxOutputBytes, workBytes) -> enum verdict
static napi_value validator_start(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  if (!addon_arguments(env, info, arguments, 6)) return nullptr;
  struct js_validator *self = addon_external(env, arguments[0]);
  struct bytes batch = addon_range(env, arguments + 1);
  int64_t max_output_bytes = addon_integer(env, arguments[4]), work_bytes = addon_integer(env, arguments[5]);
  if (addon_exception_pending(env)) return nullptr;
  validator_begin(&self->validator, batch, (uint64_t)max_output_bytes);
  return run_step(env, self, work_bytes);
}

// validatorContinue(handle, workBytes) -> enum verdict. JS must have kept the buffer alive.
static napi_value validator_continue(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  struct js_validator *self = addon_external(env, arguments[0]);
  int64_t work_bytes = addon_integer(env, arguments[1]);
  return addon_exception_pending(env) ? nullptr : run_step(env, self, work_bytes);
}

// Returns the size of the output, or -1 if the input is declined or the output does not fit.
static int64_t decompress_into(struct decompressor *decompressor, enum codec codec, struct bytes input,
                               struct bytes target) {
  if (input.length == 0 || !decompressor_start(decompressor, codec, input)) return -1;
  for (;;) {
    struct bytes chunk;
    enum stream_status status = decompressor_next(decompressor, &chunk);
    if (status == STREAM_RESTART) return decompress_into(decompressor, codec, input, target);
    if (status == STREAM_DECLINED || decompressor->output_bytes > target.length) return -1;
    if (chunk.length > 0)
      memcpy(target.data + decompressor->output_bytes - chunk.length, chunk.data, chunk.length);
    if (status == STREAM_END) return (int64_t)decompressor->output_bytes;
  }
}

// validatorDecompress(handle, buffer, start, end, codec, target) -> bytes written, or -1. Abandons any
// unfinished batch.
static napi_value validator_decompress(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  if (!addon_arguments(env, info, arguments, 6)) return nullptr;
  struct js_validator *self = addon_external(env, arguments[0]);
  struct bytes input = addon_range(env, arguments + 1), target = addon_bytes(env, arguments[5]);
  enum codec codec = (enum codec)addon_integer(env, arguments[4]);
  if (addon_exception_pending(env)) return nullptr;
  validator_begin(&self->validator, (struct bytes){nullptr, 0}, 0);
  int64_t length = decompress_into(&self->validator.decompressor, codec, input, target);
  decompressor_finish(&self->validator.decompressor);
  return addon_make_number(env, (double)length);
}

// codecAvailable(codec) -> 1 or 0
static napi_value is_codec_available(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  return addon_make_number(env, codec_available((enum codec)addon_integer(env, arguments[0])));
}

bool validator_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"validatorOpen", validator_open},         {"validatorStart", validator_start},
      {"validatorContinue", validator_continue}, {"validatorDecompress", validator_decompress},
      {"codecAvailable", is_codec_available},
  };
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
