/**
 * Decides when to check the placement, and whether the resulting plan may run (ADR 71). An instance lasts for
 * one term of the active controller.
 *
 *   phase       next phase
 *   idle        collecting, when a check is due
 *   collecting  planning, when all brokers have reported their disks or the wait ends
 *   planning    idle, when the background task has a result, or the settings change
 */
import { type Steps, stepsWhile } from '../../base/steps.ts';
import { BALANCER_MARKER, hasMarker } from '../../metadata/features/supported-features.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import { type BalancerStatus, DRAIN_CONFIG } from '../../placement/balancer-status.ts';
import type { DiskReport } from '../../protocol/extensions/balancer-messages.ts';
import type { BalancerSettings } from '../configs/config-rules.ts';
import { type ControllerContext, isActive } from '../controller-context.ts';
import type { ControllerResult } from '../controller-request.ts';
import { brokersInMaintenance, clusterDefaults, drainingBrokers } from './broker-lists.ts';
import { type BrokerStates, BrokerWatch } from './broker-watch.ts';
import { DiskReports } from './disk-reports.ts';
import { Mover } from './mover.ts';
import { hasOperatorReassignment, ownedMoveEntries, ownedMoves } from './owned-moves.ts';
import { type CheckResult, isUrgent, PlacementCheck } from './placement-check.ts';

/** These bound the share of the CPU that periodic and requested checks use in a large cluster. */
const INTERVAL_MS_PER_REPLICA = 2;
const REQUESTED_INTERVAL_MS_PER_REPLICA = 0.2;
const MIN_REQUESTED_INTERVAL_MS = 1000;
const MAX_REPORT_WAIT_MS = 15_000;
const MAX_LISTED_MOVES = 500;

const NO_RECORDS: ControllerResult<null> = { records: [], response: null };

/** Called after each check. */
export type CheckListener = (status: BalancerStatus) => void;

type Phase =
  | { readonly name: 'idle' }
  | { readonly name: 'collecting'; readonly reports: DiskReports; deadlineMs: number }
  | { readonly name: 'planning'; readonly startedMs: number; result: CheckResult | null };

export class Balancer {
  readonly #context: ControllerContext;
  readonly #onChecked: CheckListener | undefined;
  readonly #watch: BrokerWatch;
  /** The next plan avoids these brokers, since it would otherwise repeat the canceled moves. */
  readonly #failedDestinations = new Set<number>();
  #phase: Phase = { name: 'idle' };
  #nextCheckMs = Infinity;
  #reports = new DiskReports();
  #checked: { readonly atMs: number; readonly result: CheckResult } | null = null;
  /** The plan that is being executed. */
  #plan: CheckResult['plan'] = null;
  /** What `#observe` saw last. */
  #seen: { readonly brokers: unknown; readonly defaults: unknown; readonly isReassigning: boolean } | null =
    null;
  #settingsKey = '';
  /** When a broker last changed, or a reassignment last started or ended. */
  #disturbedMs: number;
  /** The topics with which no move could start or end, or null if it is worth trying. */
  #waitingAt: MetadataImage['topics'] | null = null;

  constructor(context: ControllerContext, nowMs: number, onChecked?: CheckListener) {
    this.#context = context;
    this.#onChecked = onChecked;
    this.#watch = new BrokerWatch(context);
    this.#disturbedMs = nowMs;
  }

  /** Takes constant time. */
  nextDeadlineMs(): number {
    const phase = this.#phase;
    if (this.#hasUnseenChange || this.#mayMove) return 0;
    if (phase.name === 'planning') return phase.result === null ? Infinity : 0;
    return phase.name === 'collecting' ? phase.deadlineMs : this.#nextCheckMs;
  }

  /** Returns null if nothing is due. */
  run(nowMs: number): ControllerResult<null> | null {
    if (this.nextDeadlineMs() > nowMs) return null;
    if (this.#hasUnseenChange) this.#observe(nowMs);
    const phase = this.#phase;
    if (phase.name === 'idle' && this.#nextCheckMs <= nowMs) {
      this.#nextCheckMs = Infinity;
      this.#phase = {
        name: 'collecting',
        reports: new DiskReports(),
        deadlineMs: nowMs + MAX_REPORT_WAIT_MS,
      };
      this.#endCollectionIfComplete();
    } else if (phase.name === 'collecting' && phase.deadlineMs <= nowMs) {
      return { ...NO_RECORDS, background: this.#startPlanning(phase.reports, nowMs) };
    } else if (phase.name === 'planning' && phase.result !== null) {
      this.#adopt(phase.result, phase.startedMs, nowMs);
    }
    return (this.#mayMove ? this.#move(nowMs) : null) ?? NO_RECORDS;
  }

  /** Returns whether the broker should send a disk report. */
  onHeartbeat(brokerId: number, report: DiskReport | null): boolean {
    if (this.#phase.name !== 'collecting' || this.#phase.reports.has(brokerId)) return false;
    if (report === null) return this.#reportsDisks(brokerId);
    this.#phase.reports.add(brokerId, report);
    this.#endCollectionIfComplete();
    return false;
  }

  requestCheck(nowMs: number): void {
    const { totalReplicaCount } = this.#context.state.index;
    const intervalMs = Math.max(
      MIN_REQUESTED_INTERVAL_MS,
      totalReplicaCount * REQUESTED_INTERVAL_MS_PER_REPLICA,
    );
    if (this.#phase.name === 'idle' && nowMs - (this.#checked?.atMs ?? -Infinity) >= intervalMs)
      this.#nextCheckMs = nowMs;
  }

  status(nowMs: number, maxListedMoves = MAX_LISTED_MOVES): BalancerStatus {
    if (this.#hasUnseenChange) this.#observe(nowMs);
    const { state, nodeId, voterIds } = this.#context;
    const { image, index } = state;
    const result = this.#checked?.result;
    const queue = result?.plan?.queue;
    const { mode, limits } = this.#settings;
    return {
      mode,
      limits,
      pause: mode === 'off' ? null : (this.#blocker(nowMs) ?? result?.pause ?? this.#settlingPause(nowMs)),
      isChecking: this.#phase.name !== 'idle' || this.#nextCheckMs <= nowMs,
      checkedAgoMs: this.#checked && Math.round(nowMs - this.#checked.atMs),
      brokers: result?.loads ?? [],
      running: ownedMoves(image).flatMap(({ running, status }) => (running === undefined ? [] : status)),
      proposed: queue?.list(maxListedMoves) ?? [],
      proposedCount: queue?.size ?? 0,
      unmet: result?.unmet ?? [],
      maintenance: brokersInMaintenance(image),
      draining: drainingBrokers(image).map((id) => ({ id, replicaCount: index.replicaCount(id) })),
      unsupportedVoters: voterIds().filter(
        (id) => id !== nodeId && !hasMarker(image.cluster.controllers.get(id), BALANCER_MARKER),
      ),
    };
  }

  get #settings(): BalancerSettings {
    return this.#context.configRules.balancer(this.#context.state.image.configs);
  }

  #brokers(nowMs: number): BrokerStates {
    return this.#watch.states(nowMs, this.#settings.healDelayMs);
  }

  get #hasUnseenChange(): boolean {
    const { image, index } = this.#context.state;
    const seen = this.#seen;
    // A single broker has nothing to balance, and is spared the timers.
    if (seen === null) return image.cluster.brokers.size > 1 || this.#nextCheckMs < Infinity || this.#mayMove;
    return (
      seen.brokers !== image.cluster.brokers ||
      seen.defaults !== clusterDefaults(image) ||
      seen.isReassigning !== index.hasReassignments
    );
  }

  #observe(nowMs: number): void {
    const { image, index } = this.#context.state;
    const previous = this.#seen;
    const defaults = clusterDefaults(image);
    this.#seen = { brokers: image.cluster.brokers, defaults, isReassigning: index.hasReassignments };
    if (previous?.isReassigning !== index.hasReassignments) this.#disturbedMs = nowMs;
    const { mode, limits, healDelayMs, settleDelayMs } = this.#settings;
    const settingsKey = JSON.stringify([
      mode,
      limits,
      healDelayMs,
      settleDelayMs,
      defaults.get(DRAIN_CONFIG),
    ]);
    const hasNewSettings = settingsKey !== this.#settingsKey;
    this.#settingsKey = settingsKey;
    if (this.#watch.observe(nowMs) || previous?.brokers !== image.cluster.brokers) {
      this.#disturbedMs = nowMs;
      // An urgent plan survives, because each of its moves is validated when it starts.
      if (this.#plan !== null && !isUrgent(this.#plan.stage)) this.#plan = null;
    }
    if (hasNewSettings) {
      this.#plan = this.#checked = null;
      if (this.#phase.name === 'planning') this.#phase = { name: 'idle' };
      const isWanted = (previous !== null && mode !== 'off') || drainingBrokers(image).length > 0;
      if (isWanted && this.#phase.name === 'idle') this.#nextCheckMs = nowMs;
    }
    this.#waitingAt = null;
    this.#scheduleCheck(nowMs, nowMs);
    this.#endCollectionIfComplete();
  }

  /** @param checkedMs brokers that were lost by this time need no check of their own */
  #scheduleCheck(nowMs: number, checkedMs: number): void {
    const { image, index } = this.#context.state;
    const { mode, intervalMs, healDelayMs } = this.#settings;
    const hasWork = drainingBrokers(image).length > 0 || ownedMoveEntries(image).size > 0;
    if (this.#phase.name !== 'idle' || (!hasWork && (mode === 'off' || image.cluster.brokers.size < 2)))
      return;
    this.#nextCheckMs = Math.min(
      this.#nextCheckMs,
      nowMs + Math.max(intervalMs, index.totalReplicaCount * INTERVAL_MS_PER_REPLICA),
      this.#watch.nextLossMs(checkedMs, healDelayMs),
    );
  }

  #reportsDisks(brokerId: number): boolean {
    return (
      isActive(this.#context, brokerId) &&
      hasMarker(this.#context.state.image.cluster.broker(brokerId), BALANCER_MARKER)
    );
  }

  #endCollectionIfComplete(): void {
    const phase = this.#phase;
    if (phase.name !== 'collecting') return;
    const ids = [...this.#context.state.image.cluster.brokers.keys()];
    if (ids.every((id) => phase.reports.has(id) || !this.#reportsDisks(id))) phase.deadlineMs = 0;
  }

  #startPlanning(reports: DiskReports, nowMs: number): Steps<void> {
    const { image, index } = this.#context.state;
    const phase: Phase = { name: 'planning', startedMs: nowMs, result: null };
    this.#phase = phase;
    this.#reports = reports;
    // A move without a leader may never end. It is not canceled, because its copy may be all that is left.
    const isReassigning =
      hasOperatorReassignment(this.#context.state) ||
      ownedMoves(image).some(({ running }) => running !== undefined && running.leader !== NO_LEADER);
    if (isReassigning) this.#disturbedMs = nowMs;
    const brokers = this.#brokers(nowMs);
    const open = new Set([...brokers.open].filter((id) => !this.#failedDestinations.has(id)));
    this.#failedDestinations.clear();
    const isUrgentOnly = isReassigning || this.#plan !== null || this.#blocker(nowMs) !== null;
    const input = {
      image,
      settings: this.#settings,
      brokers: { ...brokers, open },
      reports,
      isUrgentOnly,
      replicaCount: index.totalReplicaCount,
    };
    return this.#finishPlanning(phase, new PlacementCheck(input));
  }

  *#finishPlanning(phase: Phase & { name: 'planning' }, check: PlacementCheck): Steps<void> {
    phase.result = (yield* stepsWhile(() => this.#phase === phase, check.run())) ?? null;
  }

  #adopt(result: CheckResult, startedMs: number, nowMs: number): void {
    const { mode, settleDelayMs } = this.#settings;
    const previous = this.#checked?.result;
    const { plan } = result;
    // Replanning halfway through an exchange of two replicas could undo its first half.
    const isContinuing =
      plan === null &&
      this.#plan !== null &&
      !isUrgent(this.#plan.stage) &&
      (!result.hasFullDisk || previous?.hasFullDisk === true);
    if (!isContinuing) {
      const isSettled = startedMs >= this.#disturbedMs + settleDelayMs;
      const mayRun = plan?.stage === 'drain' || (mode === 'auto' && (plan?.stage === 'heal' || isSettled));
      this.#plan = mayRun ? plan : null;
    }
    const foreseen = previous?.unmet.filter(({ goal }) => goal !== 'replication') ?? [];
    const continued = isContinuing ? { plan: this.#plan, unmet: [...result.unmet, ...foreseen] } : {};
    this.#checked = { atMs: nowMs, result: { ...result, ...continued } };
    this.#phase = { name: 'idle' };
    this.#waitingAt = null;
    this.#scheduleCheck(nowMs, startedMs);
    this.#onChecked?.(this.status(nowMs));
  }

  get #mayMove(): boolean {
    const { image } = this.#context.state;
    return (this.#plan !== null || ownedMoveEntries(image).size > 0) && this.#waitingAt !== image.topics;
  }

  #move(nowMs: number): ControllerResult<null> | null {
    const { image } = this.#context.state;
    if (this.#plan?.queue.size === 0) this.#plan = null;
    if (this.#plan !== null && !isUrgent(this.#plan.stage) && this.#blocker(nowMs) !== null)
      this.#plan = null;
    const plan = this.#plan;
    const mover = new Mover(this.#context, this.#settings, this.#brokers(nowMs));
    const released = mover.releaseEnded();
    if (released !== null) this.#disturbedMs = nowMs;
    // The plan is complete, and the next group or stage need not wait for the interval.
    if (plan === null && released?.records.length === ownedMoveEntries(image).size) this.#nextCheckMs = nowMs;
    const isHealing = plan !== null && isUrgent(plan.stage);
    const result =
      released ??
      mover.cancelOne(isHealing, this.#reports, this.#failedDestinations) ??
      (plan && mover.startNext(plan.queue, isHealing, this.#reports));
    this.#waitingAt = result === null ? image.topics : null;
    return result;
  }

  /** Returns why healthy replicas must stay where they are, or null. */
  #blocker(nowMs: number): string | null {
    const { isOutage, maintenance, down } = this.#brokers(nowMs);
    if (isOutage) return 'over a third of the machines are down, so their replicas are not replaced either';
    if (down.length > 0) return `broker ${down[0]} is down, but for less than odradek.balancer.heal.delay.ms`;
    if (maintenance.length > 0) return `broker ${maintenance[0]} is in maintenance`;
    return hasOperatorReassignment(this.#context.state) ? "an operator's reassignment is in progress" : null;
  }

  #settlingPause(nowMs: number): string | null {
    const { mode, settleDelayMs } = this.#settings;
    const remainingMs = this.#disturbedMs + settleDelayMs - nowMs;
    const isWaiting = this.#plan === null && (this.#checked?.result.plan?.queue.size ?? 0) > 0;
    if (mode !== 'auto' || !isWaiting || remainingMs <= 0) return null;
    return `waiting ${Math.ceil(remainingMs / 1000)} s more for the cluster to settle`;
  }
}
