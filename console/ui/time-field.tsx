/**
 * A date and time with a visible UTC offset, because a local time is ambiguous when the clocks go back.
 * The value is the ISO 8601 text that the command line takes, or only the offset while the field is empty.
 */
// Safari has no Temporal.
import 'temporal-polyfill/global';
import type { VNode } from 'preact';
import { InvalidTimeError, parseInstant, parseTimeMs } from '../../src/base/time.ts';
import { Select, TextField } from './form.tsx';

interface TimeFieldProps {
  readonly label: string;
  readonly hideLabel?: boolean;
  readonly required?: boolean;
  readonly hint?: string;
  readonly error?: string | null;
  readonly value: string;
  readonly onChange: (value: string) => void;
}

const UTC = 'Z';
const OFFSET = /(?:Z|[+-]\d\d:\d\d(?::\d\d)?)$/;

export function TimeField({ value, onChange, error, ...field }: TimeFieldProps): VNode {
  const local = value.replace(OFFSET, '');
  const offset = value.slice(local.length);
  const changeLocal = (next: string): void => {
    const offsets = localOffsets(next);
    onChange(next + (offset === UTC || offsets.includes(offset) ? offset : (offsets[0] ?? offset)));
  };
  const options = [...new Set([...localOffsets(local), offset, UTC])].map((each) => ({
    value: each,
    label: each === UTC ? 'UTC' : `UTC${each}`,
  }));
  return (
    <div class="time-field">
      <TextField
        {...field}
        type="datetime-local"
        step={1}
        value={local}
        error={fromTimeText(value) === null ? 'Enter a time from 1970 to 9999.' : error}
        onChange={changeLocal}
      />
      <Select
        label="Zone"
        hideLabel={field.hideLabel ?? false}
        value={offset}
        options={options}
        onChange={(next) => onChange(local + next)}
      />
    </div>
  );
}

/** Converts epoch milliseconds, or an empty string, to the field's value in the browser's time zone. */
export function toTimeText(epochMs: string): string {
  const zone = Temporal.Now.timeZoneId();
  // The URL can hold any number.
  const timeMs = Math.min(Number(epochMs), Date.UTC(9999, 11, 30));
  if (epochMs === '') return Temporal.Now.zonedDateTimeISO(zone).offset;
  return Temporal.Instant.fromEpochMilliseconds(timeMs).toString({ timeZone: zone, smallestUnit: 'second' });
}

/** Returns epoch milliseconds, an empty string if the field is empty, or null if its value is invalid. */
export function fromTimeText(text: string): string | null {
  if (text.replace(OFFSET, '') === '') return '';
  try {
    return String(parseTimeMs('time', text, { requireZone: true }));
  } catch (error) {
    if (error instanceof InvalidTimeError) return null;
    throw error;
  }
}

/** The browser's offsets at that local time. There are two while the clocks change. */
function localOffsets(local: string): string[] {
  if (parseInstant(local) === null) return [];
  return (['earlier', 'later'] as const).map(
    (disambiguation) =>
      Temporal.PlainDateTime.from(local).toZonedDateTime(Temporal.Now.timeZoneId(), { disambiguation })
        .offset,
  );
}
