/** Whether `text` is an IP address or a syntactically valid host name. The name is not resolved. */
export function isHost(text: string): boolean {
  // A colon can only occur in an IPv6 address. The patterns exclude other URL parts, such as a port or a
  // path.
  if (text.includes(':')) return /^[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]/`);
  return /^[\w.-]{1,253}$/.test(text) && URL.canParse(`http://${text}/`);
}
