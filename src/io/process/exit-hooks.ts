/** Fallback cleanup for resources that are still open when the process exits. */
export interface ExitHooks {
  /** Called when the event loop has drained (`beforeExit`). May start asynchronous work. */
  readonly idle: () => void;
  /** Called on exit, including through `process.exit`. Only synchronous work completes. */
  readonly exit: () => void;
}

const registered = new Set<ExitHooks>();

/** All hooks share one listener, because Node warns about more than ten. */
const onIdle = (): void => {
  for (const hooks of registered) hooks.idle();
};
const onExit = (): void => {
  for (const hooks of registered) hooks.exit();
};

/** Registers exit hooks and returns a function that unregisters them. */
export function registerExitHooks(hooks: ExitHooks): () => void {
  if (registered.size === 0) process.on('beforeExit', onIdle).on('exit', onExit);
  registered.add(hooks);
  return () => {
    if (!registered.delete(hooks) || registered.size > 0) return;
    process.off('beforeExit', onIdle).off('exit', onExit);
  };
}
