import type { ComponentChild, JSX } from 'preact';
import type { Token } from './document.ts';
import { revealHidden } from './hidden-characters.ts';
import './text.css';

interface TokensProps {
  readonly tokens: readonly Token[];
  /** From `literalPattern`. Its matches are marked. */
  readonly highlight?: RegExp | null | undefined;
}

/** Renders untrusted text. It only ever becomes text nodes, and its hidden characters are named. */
export function Tokens({ tokens, highlight }: TokensProps): JSX.Element {
  return (
    <>
      {tokens.map(({ kind, text }) => (
        <span class={`token-${kind}`}>
          {(highlight ? text.split(highlight) : [text]).map((part, index) =>
            index % 2 === 1 ? <mark>{visible(part)}</mark> : visible(part),
          )}
        </span>
      ))}
    </>
  );
}

export function VisibleText({ text }: { readonly text: string }): JSX.Element {
  return <>{visible(text)}</>;
}

function visible(source: string): ComponentChild[] {
  return revealHidden(source).map(({ text, isHidden }) =>
    isHidden ? <span class="token-hidden">{text}</span> : text,
  );
}
