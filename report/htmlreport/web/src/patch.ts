// git apply rejects a patch whose line endings differ, so every way of copying one uses the bytes of its download.

/** Returns the exact text of a listing. */
export function exactText(code: Element): string {
  const download = code.closest(".patch")?.querySelector<HTMLAnchorElement>("a[download]");
  if (!download) return code.textContent ?? "";
  const bytes = Uint8Array.from(atob(download.href.slice(download.href.indexOf(",") + 1)), (char) => char.charCodeAt(0));
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
}

const withoutSpace = (text: string) => text.replace(/\s/g, "");

/** Copies the exact patch if the reader selects all of it, and nothing outside its block. */
export function copyExactly(code: Element): void {
  document.addEventListener("copy", (event) => {
    const selection = getSelection();
    if (!selection?.rangeCount) return;
    const range = selection.getRangeAt(0);
    const hasWholePatch = withoutSpace(range.toString()).includes(withoutSpace(code.textContent ?? ""));
    if (!hasWholePatch || !code.closest(".patch")?.contains(range.commonAncestorContainer)) return;
    event.clipboardData?.setData("text/plain", exactText(code));
    event.preventDefault();
  });
}
