/** Characters that no shell interprets. zsh expands a word that starts with `=`. */
const PLAIN_WORD = /^(?!=)[\w@%+=:,./-]+$/;
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/u;

/** Quotes one word of a command that is printed for the user to paste into a shell. */
export function shellQuote(word: string): string {
  if (PLAIN_WORD.test(word)) return word;
  if (!UNPRINTABLE.test(word)) return `'${word.replaceAll("'", String.raw`'\''`)}'`;
  // The output sink would escape such characters, which changes the word unless the shell decodes them.
  const escaped = Array.from(new TextEncoder().encode(word), (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w .-]/.test(character) ? character : `\\x${byte.toString(16).padStart(2, '0')}`;
  });
  return `$'${escaped.join('')}'`;
}
