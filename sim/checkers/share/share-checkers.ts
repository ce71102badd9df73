import type { ShareGroupPlan } from '../../share/share-scenario.ts';
import type { Checker } from '../checker.ts';
import { AbortedDeliveryChecker, DeliveredBytesChecker } from './delivered-records.ts';
import { ExclusiveLocksChecker } from './exclusive-locks.ts';
import { FinalAcceptanceChecker } from './final-acceptance.ts';
import { RecordCompletionChecker } from './record-completion.ts';
import { ShareErrorsChecker } from './share-errors.ts';

export function shareCheckers(group: ShareGroupPlan): Checker[] {
  return [
    new ExclusiveLocksChecker(group.lockMs),
    new FinalAcceptanceChecker(),
    ...(group.isReadCommitted ? [new AbortedDeliveryChecker()] : []),
    new DeliveredBytesChecker(),
    new RecordCompletionChecker(group),
    new ShareErrorsChecker(),
  ];
}
