/** The sign-in page. It is shown in place of the requested page, so the deep link survives. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Credentials, SessionInfo } from '../../src/gateway/api/session-model.ts';
import { Button } from '../ui/button.tsx';
import { api } from '../ui/data/api.ts';
import { useMutation } from '../ui/data/query.ts';
import { Field, Form, Segmented, TextArea, TextField } from '../ui/form.tsx';
import { useTitle } from '../ui/page.tsx';
import { Notice } from '../ui/states.tsx';
import { Logo } from './logo.tsx';
import { sessionStore, useSession } from './session.ts';

type Method = Credentials['method'];

const METHOD_LABELS: Readonly<Record<Method, string>> = {
  password: 'Password',
  token: 'Token',
  certificate: 'Certificate',
};

/** The gateway's limit for a certificate chain and its key. */
const MAX_PEM_BYTES = 64_000;

export function SignIn(): VNode {
  useTitle('Sign in');
  const { signInMethods, hasExpired } = useSession();
  const [method, setMethod] = useState<Method>(signInMethods[0] ?? 'password');
  const [username, setUsername] = useState('');
  const [password, setPassword] = useState('');
  const [token, setToken] = useState('');
  const [files, setFiles] = useState<readonly File[]>([]);
  const card = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => card.current?.querySelector<HTMLElement>('.input')?.focus(), []);
  const credentials = async (): Promise<Credentials> => {
    if (method === 'password') return { method, username, password };
    return method === 'token' ? { method, token: token.trim() } : { method, pem: await readPem(files) };
  };
  const signIn = useMutation(async () => {
    sessionStore.set(await api.post<SessionInfo>('session', await credentials()));
  });
  return (
    <main class="centered">
      <div class="sign-in" ref={card}>
        <Logo />
        <h1>Sign in to Odradek</h1>
        <p class="muted">Use your Kafka credentials. Your ACLs determine what you can see and change.</p>
        <Form onSubmit={signIn.run}>
          {hasExpired && !signIn.error && <Notice>Your session has ended. Sign in again to continue.</Notice>}
          {signInMethods.length > 1 && (
            <Segmented
              label="Sign-in method"
              options={signInMethods.map((value) => ({ value, label: METHOD_LABELS[value] }))}
              value={method}
              onChange={(value) => {
                signIn.reset();
                setMethod(value);
              }}
            />
          )}
          {method === 'password' && (
            <>
              <TextField
                label="User name"
                value={username}
                onChange={setUsername}
                autocomplete="username"
                required
              />
              <TextField
                label="Password"
                type="password"
                value={password}
                onChange={setPassword}
                autocomplete="current-password"
                required
              />
            </>
          )}
          {method === 'token' && (
            <TextArea label="OAuth bearer token" value={token} onChange={setToken} required />
          )}
          {method === 'certificate' && <PemField onChange={setFiles} />}
          {signIn.error && <Notice tone="danger">{signIn.error.message}</Notice>}
          <Button type="submit" variant="primary" busy={signIn.isPending}>
            Sign in
          </Button>
        </Form>
      </div>
    </main>
  );
}

function PemField({ onChange }: { readonly onChange: (files: readonly File[]) => void }): VNode {
  return (
    <Field
      label="Certificate and private key"
      hint="PEM, in one or more files, such as the admin.pem of a cluster started with --secure. The key must be unencrypted. It is sent to the console's server, which connects to the cluster with it."
    >
      {(control) => (
        <input
          {...control}
          class="input"
          type="file"
          multiple
          required
          onChange={(event) => onChange([...(event.currentTarget.files ?? [])])}
        />
      )}
    </Field>
  );
}

async function readPem(files: readonly File[]): Promise<string> {
  if (files.reduce((total, file) => total + file.size, 0) > MAX_PEM_BYTES)
    throw new Error('The selected files are too large to be a certificate and its key.');
  return (await Promise.all(files.map((file) => file.text()))).join('\n');
}
