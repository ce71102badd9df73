import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { MirrorDetail, MirrorTopic } from '../../../src/gateway/api/mirrors/model.ts';
import { Button } from '../../ui/button.tsx';
import { onCluster } from '../../ui/data/permissions.ts';
import { CutoverDialog, PauseDialog, ResumeDialog } from './mirror-dialogs.tsx';
import { countIn } from './mirror-status.tsx';

interface ActionsProps {
  readonly mirror: MirrorDetail;
  readonly topic: MirrorTopic | undefined;
  readonly onChange: () => void;
}

type Action = 'pause' | 'resume' | 'promote' | 'failover';

export function MirrorActions({ mirror, topic, onChange }: ActionsProps): VNode {
  const [dialog, setDialog] = useState<Action | null>(null);
  const mirrored = (topic ? [topic] : mirror.topics).filter(({ isWritable }) => !isWritable);
  const canPause = !mirror.isPaused && !topic?.isPaused && !topic?.isWritable;
  const canResume = mirror.isPaused
    ? !topic
    : mirrored.some((each) => each.isPaused || countIn(each, 'stopped') > 0);
  const props = { mirror: mirror.name, topic: topic?.name, onChange, onClose: (): void => setDialog(null) };
  const button = (action: Action, label: string): VNode => (
    <Button mutating requires={onCluster('ALTER')} onClick={() => setDialog(action)}>
      {label}
    </Button>
  );
  return (
    <>
      {canPause && button('pause', 'Pause')}
      {canResume && button('resume', 'Resume')}
      {mirrored.length > 0 && button('promote', 'Promote')}
      {mirrored.length > 0 && button('failover', 'Fail over')}
      {dialog === 'pause' && <PauseDialog {...props} />}
      {dialog === 'resume' && <ResumeDialog {...props} />}
      {(dialog === 'promote' || dialog === 'failover') && <CutoverDialog {...props} mode={dialog} />}
    </>
  );
}
