/**
 * Splits a partial command line into words, honoring shell quotes and backslashes. The last element is the
 * word being completed, and is empty if the line ends in whitespace.
 */
export function splitCommandLine(line: string): string[] {
  const words: string[] = [];
  let word: string | null = null;
  let quote: string | null = null;
  for (let i = 0; i < line.length; i++) {
    const character = line[i] ?? '';
    if (character === quote) quote = null;
    else if (character === '\\' && quote !== "'") word = (word ?? '') + (line[++i] ?? '');
    else if (quote === null && (character === '"' || character === "'")) {
      quote = character;
      word ??= '';
    } else if (quote === null && /\s/.test(character)) {
      if (word !== null) words.push(word);
      word = null;
    } else word = (word ?? '') + character;
  }
  return [...words, word ?? ''];
}
