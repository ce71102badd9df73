/**
 * ListTransactions, versions 0–2: lists the transactions that this broker coordinates, filtered by state,
 * producer id, duration and transactional id pattern (KIP-664, KIP-994, KIP-1152).
 */
import type { RE2JS } from 're2js';
import { ErrorCode } from '../../../base/errors.ts';
import { runSteps, type Steps } from '../../../base/steps.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from '../../../protocol/messages/list-transactions.ts';
import { compileBoundedPattern } from '../../../base/bounded-pattern.ts';
import { STATE_NAMES, type Transaction } from '../../../coordinator/transaction/transaction.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import type { Services } from '../services.ts';

/** Number of transactions to examine before yielding. Pattern matching lowers it; see `PATTERN_COST`. */
const TRANSACTIONS_PER_STEP = 500;
/**
 * Matching an id against the pattern costs about (pattern instructions × id length) / `PATTERN_COST` times as
 * much as examining one transaction.
 */
const PATTERN_COST = 400;
const PATTERN_BOUNDS = { maxLength: 1000, maxProgramSize: 4000 };
const ANY_DURATION = -1;
/** States that Apache Kafka accepts as filters but that transactions never enter here. */
const KAFKA_ONLY_STATES: readonly string[] = ['Dead', 'PrepareEpochFence'];

type ListedTransaction = InputOf<typeof ListTransactionsResponse>['transactionStates'][number];

interface Filter {
  readonly matches: (transactionalId: string, transaction: Transaction) => boolean;
  /** Number of instructions in the compiled pattern, or 0 if there is no pattern. */
  readonly programSize: number;
}

export function listTransactionsApi(services: Services, transactions: TransactionCoordinator): ApiHandler {
  const { authorizer, clock } = services;
  return api({
    apiKey: ApiKey.LIST_TRANSACTIONS,
    minVersion: 0,
    maxVersion: 2,
    request: ListTransactionsRequest,
    response: ListTransactionsResponse,
    handle(context, request) {
      const knownStates = new Set([...Object.values(STATE_NAMES), ...KAFKA_ONLY_STATES]);
      const unknownStateFilters = request.stateFilters.filter((name) => !knownStates.has(name));
      const respond = (errorCode: ErrorCode, transactionStates: ListedTransaction[]): void => {
        if (!context.cancelled)
          context.respond({ throttleTimeMs: 0, errorCode, unknownStateFilters, transactionStates });
      };
      const filter = buildFilter(request, clock.wallMs());
      if (filter === null) return respond(ErrorCode.INVALID_REGULAR_EXPRESSION, []);
      const { errorCode, results } = transactions.readAll();
      if (errorCode !== ErrorCode.NONE) return respond(errorCode, []);
      const canDescribe = (transactionalId: string): boolean =>
        authorizer.permits(context, AclOperation.DESCRIBE, ResourceType.TRANSACTIONAL_ID, transactionalId);
      const isListed: Filter['matches'] = (id, transaction) =>
        canDescribe(id) && filter.matches(id, transaction);
      return runSteps(clock, list(results, { ...filter, matches: isListed }), (error, listed) => {
        if (error === null) respond(ErrorCode.NONE, listed ?? []);
        else context.fail(error);
      });
    },
  });
}

function* list(
  shards: readonly Iterable<readonly [string, Transaction]>[],
  { matches, programSize }: Filter,
): Steps<ListedTransaction[]> {
  const listed: ListedTransaction[] = [];
  let budget = TRANSACTIONS_PER_STEP;
  for (const shard of shards)
    for (const [transactionalId, transaction] of shard) {
      if (budget <= 0) {
        budget = TRANSACTIONS_PER_STEP;
        yield;
      }
      budget -= 1 + (programSize * transactionalId.length) / PATTERN_COST;
      if (!matches(transactionalId, transaction)) continue;
      const { producerId, state } = transaction;
      listed.push({ transactionalId, producerId, transactionState: STATE_NAMES[state] });
    }
  return listed;
}

/** Returns null if the transactional id pattern is invalid or exceeds `PATTERN_BOUNDS`. */
function buildFilter(request: ListTransactionsRequest, nowMs: number): Filter | null {
  const { durationFilter: minDurationMs, transactionalIdPattern } = request;
  const states = new Set(request.stateFilters);
  const producers = new Set(request.producerIdFilters);
  const compiled = transactionalIdPattern
    ? compileBoundedPattern(transactionalIdPattern, PATTERN_BOUNDS)
    : null;
  // A string is the reason that the pattern is invalid.
  if (typeof compiled === 'string') return null;
  const pattern: RE2JS | null = compiled;
  const matches: Filter['matches'] = (transactionalId, { state, producerId, startMs }) => {
    if (states.size > 0 && !states.has(STATE_NAMES[state])) return false;
    if (producers.size > 0 && !producers.has(producerId)) return false;
    if (minDurationMs !== ANY_DURATION && (startMs < 0 || nowMs - startMs <= minDurationMs)) return false;
    return pattern === null || pattern.matches(transactionalId);
  };
  return { matches, programSize: pattern?.programSize() ?? 0 };
}
