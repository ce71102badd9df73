// A compaction job in the form that src/io/node/addon/compactor.ts submits.
#ifndef ODRADEK_COMPACTION_JOB_H
#define ODRADEK_COMPACTION_JOB_H

#include "../base/napi.h"
#include "compactor.h"

// Memory that JS must keep alive, and must not use, until the job completes.
struct compaction_job {
  struct bytes batches, decisions, table, secret, target, fields;
};

// Converts six arguments, in the order of the members. Throws if they are invalid.
struct compaction_job compaction_job_of(napi_env env, const napi_value *arguments);
// Runs the job on the calling thread and writes the result to its fields.
enum compaction_status compaction_job_run(const struct compaction_job *job, struct compactor *compactor);

#endif
