import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ClientConfigQuery, ClientConfigs } from '../../../src/gateway/api/acls/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { Button, CopyButton } from '../../ui/button.tsx';
import { CodeBlock } from '../../ui/card.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { Dialog } from '../../ui/dialog.tsx';
import { Segmented, Select } from '../../ui/form.tsx';
import { Notice, QueryView } from '../../ui/states.tsx';

const CLIENTS = [
  { value: 'java', label: 'Java' },
  { value: 'librdkafka', label: 'librdkafka' },
] as const;
const USAGE = {
  java: 'kafka-topics.sh --bootstrap-server HOST:PORT --command-config FILE --list',
  librdkafka: 'kcat -F FILE -L',
} as const;

interface ClientConfigDialogProps {
  readonly client: ClientConfigQuery;
  readonly onClose: () => void;
}

export function ClientConfigDialog({ client, onClose }: ClientConfigDialogProps): VNode {
  const query = useQuery<ClientConfigs>(withQuery('client-configs', client));
  return (
    <Dialog
      title={`Connect as ${client.principal}`}
      wide
      footer={
        <Button variant="primary" onClick={onClose}>
          Done
        </Button>
      }
      onClose={onClose}
    >
      <QueryView query={query}>{({ configs }) => <Configs configs={configs} />}</QueryView>
    </Dialog>
  );
}

function Configs({ configs }: ClientConfigs): VNode | null {
  const [client, setClient] = useState<keyof typeof USAGE>('java');
  const [method, setMethod] = useState('');
  const config = configs.find(({ authentication }) => authentication === method) ?? configs[0];
  if (config === undefined) return null;
  return (
    <>
      <div class="row">
        <Segmented label="Client" value={client} options={CLIENTS} onChange={setClient} />
        {configs.length > 1 && (
          <Select
            label="Authentication"
            hideLabel
            value={config.authentication}
            options={configs.map(({ authentication }) => authentication)}
            onChange={setMethod}
          />
        )}
        <span class="grow" />
        <CopyButton label="Copy configuration" text={config[client]} />
      </div>
      <CodeBlock label="Client configuration">{config[client]}</CodeBlock>
      {config.isCredentialMissing && (
        <Notice tone="warning">
          This user has no {config.authentication} credential yet. Create one on the{' '}
          <a href="users">Users page</a>.
        </Notice>
      )}
      {client === 'librdkafka' && config.authentication.startsWith('SCRAM-') && (
        <Notice>
          SCRAM needs librdkafka 2.6.1 or later. <code>kcat -V</code> prints the version.
        </Notice>
      )}
      {config.authentication === 'None' && (
        <Notice tone="warning">
          The console uses a listener without authentication, on which every client is User:ANONYMOUS.
        </Notice>
      )}
      <p class="muted">
        Replace the values in angle brackets, save the file, and try it with
        <br />
        <code>{USAGE[client]}</code>
      </p>
    </>
  );
}
