/** Lookups across a registry's contexts, whichever of them its base URL selects. */
import {
  EXPLICIT_DEFAULT,
  isDenial,
  type RegistryClient,
  type SchemaReader,
  unlessUnsupported,
} from './registry-client.ts';
import { CONTEXT_WILDCARD, contextOf, DEFAULT_CONTEXT, splitSubject } from './subjects.ts';

/** Returns the context that the URL selects, if any. It decides where no other evidence does. */
export function preferredContext({ urlContext }: SchemaReader): string | null {
  return urlContext === DEFAULT_CONTEXT ? null : urlContext;
}

/** Spells a subject of the default context so that the URL's context does not apply to it. */
export function absoluteSubject({ urlContext }: SchemaReader, subject: string): string {
  return urlContext === DEFAULT_CONTEXT || subject.startsWith(':.') ? subject : EXPLICIT_DEFAULT + subject;
}

/** Returns a reader whose default context is the registry's own, even if the URL selects another. */
export function absoluteReader(registry: RegistryClient): SchemaReader {
  const { urlContext } = registry;
  if (urlContext === DEFAULT_CONTEXT) return registry;
  const spell = (context = DEFAULT_CONTEXT): string =>
    context === DEFAULT_CONTEXT ? EXPLICIT_DEFAULT : context;
  return {
    urlContext,
    contexts: async () => [...new Set([...(await registry.contexts()), urlContext])],
    subjects: (options) => registry.subjects(options),
    idsOfGuid: (guid) => registry.idsOfGuid(guid),
    async version(subject, ...rest) {
      const { context, name } = splitSubject(subject);
      try {
        return await registry.version(absoluteSubject(registry, subject), ...rest);
      } catch (error) {
        // The gateway authorizes the name as it is sent, and a topic's ACL covers the unqualified one.
        if (!(context === urlContext && isDenial(error))) throw error;
        return await registry.version(name, ...rest);
      }
    },
    schemaInContext: (id, context) => registry.schemaInContext(id, spell(context)),
    versionsOfId: (id, options) =>
      registry.versionsOfId(id, { ...options, context: spell(options?.context) }),
  };
}

/** Returns the contexts in which the user may read a subject. */
export async function contextsWith(
  registry: SchemaReader,
  name: string,
  deleted: boolean,
): Promise<string[]> {
  const listed = await unlessUnsupported(
    registry.subjects({ subjectPrefix: CONTEXT_WILDCARD + name, deleted }),
  );
  return (listed ?? []).filter((subject) => splitSubject(subject).name === name).map(contextOf);
}
