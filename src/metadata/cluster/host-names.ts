/** Whether `text` is an IP address or a syntactically valid host name. The name is not resolved. */
export function isHost(text: string): boolean {
  if (text.includes(':')) return /^[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]/`);
  return /^[\w.-]{1,253}$/.test(text) && URL.canParse(`http://${text}/`);
}
