/** Fallback cleanup for resources that are still open when the process exits. */
export interface EndTasks {
  /** Called when the event loop has drained (`beforeExit`). May start asynchronous work. */
  readonly idle: () => void;
  /** Called on exit, including through `process.exit`. Only synchronous work completes. */
  readonly exit: () => void;
}

const registered = new Set<EndTasks>();

/** All hooks share one listener, because Node warns about more than ten. */
const onIdle = (): void => {
  for (const tasks of registered) tasks.idle();
};
const onExit = (): void => {
  for (const tasks of registered) tasks.exit();
};

/** Registers exit hooks and returns a function that unregisters them. */
export function whenProcessEnds(tasks: EndTasks): () => void {
  if (registered.size === 0) process.on('beforeExit', onIdle).on('exit', onExit);
  registered.add(tasks);
  return () => {
    if (!registered.delete(tasks) || registered.size > 0) return;
    process.off('beforeExit', onIdle).off('exit', onExit);
  };
}
