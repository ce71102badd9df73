/** Returns the Java system properties that `KAFKA_OPTS` sets with `-Dname=value`. */
export function javaSystemProperties(
  environment: Readonly<Record<string, string | undefined>>,
): ReadonlyMap<string, string> {
  const options = (environment['KAFKA_OPTS'] ?? '').matchAll(/(?:^|[\s"'])-D([^\s=]+)=(\S*)/g);
  return new Map([...options].map(([, name = '', value = '']) => [name, value.replace(/^["']|["']$/g, '')]));
}
