import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ChangePasswordRequest, Mechanism, User } from '../../../src/gateway/api/users/model.ts';
import { useSession } from '../../shell/session.ts';
import { Button, CopyButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { useForce } from '../../ui/force.tsx';
import { Checkbox, Select, TextField } from '../../ui/form.tsx';
import { Notice } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';

/** Random bytes in a generated password, which encode to 24 base64url characters. */
const PASSWORD_BYTES = 18;
const MIN_ITERATIONS = 4_096;
const MAX_ITERATIONS = 16_384;
const MECHANISM_CHOICES = {
  'SCRAM-SHA-512': ['SCRAM-SHA-512'],
  'SCRAM-SHA-256': ['SCRAM-SHA-256'],
  Both: ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
} satisfies Record<string, Mechanism[]>;
type MechanismChoice = keyof typeof MECHANISM_CHOICES;

interface PasswordDialogProps {
  /** Null creates a user. */
  readonly user: User | null;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

export function PasswordDialog({ user, onSaved, onClose }: PasswordDialogProps): VNode {
  const signedInAs = useSession().user;
  const [name, setName] = useState(user?.name ?? '');
  const [password, setPassword] = useState('');
  const [choice, setChoice] = useState(mechanismChoiceOf(user));
  const [iterations, setIterations] = useState(
    String(Math.max(MIN_ITERATIONS, ...(user?.credentials ?? []).map((each) => each.iterations))),
  );
  const force = useForce(name);
  const save = async (): Promise<void> => {
    const request: ChangePasswordRequest = {
      name: user?.name ?? name.trim(),
      password,
      mechanisms: MECHANISM_CHOICES[choice],
      iterations: Number(iterations),
    };
    await (user === null
      ? force.send((query) => api.post(`users${query}`, request))
      : api.put('users/password', request));
    toast(user === null ? `Created user ${request.name}` : `Changed the password of ${request.name}`);
    onSaved();
  };
  const action = user === null ? 'Create user' : 'Change password';
  return (
    <FormDialog title={action} submitLabel={action} onSubmit={save} onClose={onClose}>
      <TextField label="Name" required disabled={user !== null} value={name} onChange={setName} />
      <PasswordField value={password} onChange={setPassword} />
      <div class="field-row">
        <Select
          label="Mechanism"
          value={choice}
          options={Object.keys(MECHANISM_CHOICES) as MechanismChoice[]}
          onChange={setChoice}
        />
        <TextField
          type="number"
          label="Iterations"
          required
          min={MIN_ITERATIONS}
          max={MAX_ITERATIONS}
          value={iterations}
          onChange={setIterations}
        />
      </div>
      {user !== null && (
        <Notice tone="warning">
          The old password stops working for new connections.
          {user.name === signedInAs && ' Sign in again afterwards, because this session uses it.'}
        </Notice>
      )}
      {force.checkbox}
    </FormDialog>
  );
}

function PasswordField({
  value,
  onChange,
}: {
  readonly value: string;
  readonly onChange: (value: string) => void;
}): VNode {
  const [isShown, setShown] = useState(false);
  const generate = (): void => {
    const bytes = crypto.getRandomValues(new Uint8Array(PASSWORD_BYTES));
    onChange(
      btoa(String.fromCharCode(...bytes))
        .replaceAll('+', '-')
        .replaceAll('/', '_'),
    );
    setShown(true);
  };
  return (
    <>
      <TextField
        type={isShown ? 'text' : 'password'}
        label="Password"
        hint="It cannot be shown again after you save."
        autocomplete="new-password"
        mono
        required
        value={value}
        onChange={onChange}
      />
      <div class="row">
        <Button small icon="refresh" onClick={generate}>
          Generate
        </Button>
        <Checkbox label="Show" checked={isShown} onChange={setShown} />
        {value !== '' && <CopyButton text={value} />}
      </div>
    </>
  );
}

function mechanismChoiceOf(user: User | null): MechanismChoice {
  const [first, second] = user?.credentials ?? [];
  if (second !== undefined) return 'Both';
  return first?.mechanism === 'SCRAM-SHA-256' ? 'SCRAM-SHA-256' : 'SCRAM-SHA-512';
}
