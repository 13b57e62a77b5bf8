import { element } from "./dom";
import { integer } from "./format";

const pageSize = 15;
const collator = new Intl.Collator("en", { numeric: true });

/** Adds search and paging to a long list. The returned function redraws it after the items were reordered. */
function makeSearchable(anchor: Element, parent: Element, items: Element[]): () => void {
  const search = element("input", "");
  search.type = "search";
  search.placeholder = "Search";
  search.ariaLabel = `Search ${anchor.ariaLabel ?? "findings"}`;
  const status = element("output", "muted");
  const showAll = element("button", "", "Show all");
  let limit = pageSize;
  const redraw = () => {
    const words = search.value.toLowerCase().split(/\s+/);
    const matches = items.filter((item) => words.every((word) => item.textContent?.toLowerCase().includes(word)));
    parent.replaceChildren(...matches.slice(0, limit));
    status.value = `Showing ${integer(parent.childElementCount)} of ${integer(matches.length)}`;
    showAll.hidden = matches.length <= limit;
  };
  search.addEventListener("input", redraw);
  showAll.addEventListener("click", () => {
    limit = items.length;
    redraw();
    search.focus();
  });
  if (items.length > 5) anchor.before(element("div", "controls", search, status, showAll));
  redraw();
  return redraw;
}

export function enhanceFindings(list: Element): void {
  makeSearchable(list, list, [...list.children]);
}

export function enhanceTable(wrapper: Element): void {
  const body = wrapper.querySelector("tbody");
  if (!body) return;
  const rows = [...body.rows];
  const redraw = makeSearchable(wrapper, body, rows);
  const headers = [...wrapper.querySelectorAll("th")];
  for (const [column, header] of headers.entries()) {
    const numeric = header.classList.contains("number");
    const value = (cell?: HTMLElement) => Number(cell?.dataset.n || cell?.textContent?.replaceAll(",", ""));
    const compare = (a?: HTMLElement, b?: HTMLElement) =>
      numeric ? value(a) - value(b) : collator.compare(a?.textContent ?? "", b?.textContent ?? "");
    const button = element("button", "", ...header.childNodes);
    header.append(button);
    button.addEventListener("click", () => {
      const descending = header.ariaSort ? header.ariaSort === "ascending" : numeric;
      for (const other of headers) other.ariaSort = null;
      header.ariaSort = descending ? "descending" : "ascending";
      rows.sort((a, b) => compare(a.cells[column], b.cells[column]) * (descending ? -1 : 1));
      redraw();
    });
  }
}
