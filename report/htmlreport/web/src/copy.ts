import { element } from "./dom";
import { exactText } from "./patch";

/** Adds a button that copies a command, a manifest or a patch. */
export function addCopyButton(code: Element): void {
  const button = element("button", "", "Copy");
  button.ariaLive = "polite";
  button.addEventListener("click", async () => {
    try {
      await navigator.clipboard.writeText(exactText(code));
      button.textContent = "Copied";
    } catch {
      // Browsers withhold the clipboard from pages that are served over HTTP or in a sandbox.
      getSelection()?.selectAllChildren(code);
      button.textContent = document.execCommand("copy") ? "Copied" : "Selected";
    }
    setTimeout(() => {
      button.textContent = "Copy";
    }, 2000);
  });
  const wrapper = element("div", "copyable");
  code.replaceWith(wrapper);
  wrapper.append(code, button);
}
