/** Calls back when printing starts and ends. Browsers differ in which of the events they send, so a call can repeat. */
export function whilePrinting(callback: (printing: boolean) => void): void {
  addEventListener("beforeprint", () => callback(true));
  addEventListener("afterprint", () => callback(false));
  matchMedia("print").addEventListener("change", (event) => callback(event.matches));
}

/** Opens the collapsed parts on paper. It must be called after the lists are set up, so that it sees all of their rows. */
export function expandForPrint(): void {
  const opened = new Set<HTMLDetailsElement>();
  whilePrinting((printing) => {
    if (printing) for (const details of document.querySelectorAll<HTMLDetailsElement>("details:not([open], .long)")) opened.add(details);
    for (const details of opened) details.open = printing;
    if (!printing) opened.clear();
  });
}
