import type { AccessCell, AccessMatrix, Link } from "./data";
import { element } from "./dom";
import { count, integer } from "./format";
import { drawMatrix } from "./matrix";

/** Reports whether a link has one source that stands for all of its members. */
export function isGroup(link: Link): boolean {
  return (link.members?.length ?? 0) > (link.sources?.length ?? 0);
}

/** Describes links with their paths and deciding policies. The first few are expanded. */
export function describeLinks(links: Link[]): HTMLElement[] {
  const fact = (label: string, text: string) => element("p", "", element("span", "muted", `${label}: `), text);
  return links.map((link, i) => {
    const policies = link.policies?.join(", ") ?? "no policy rule matches these requests";
    const details = element(
      "details",
      "",
      element("summary", "", `${link.clients} → ${link.target}`),
      ...(isGroup(link) ? [element("p", "members", element("span", "muted", "Clients: "), link.members?.join(", ") ?? "")] : []),
      ...(link.change ? [fact("After", link.allowed)] : [fact("Allowed", link.allowed), fact("TLS", link.tls), fact("Policies", policies)]),
      element("ol", "path", ...(link.path ?? []).map((step) => element("li", "", step))),
    );
    details.open = i === 0 || links.length <= 3;
    return details;
  });
}

function describe(matrix: AccessMatrix, state: string, c: AccessCell | undefined): Node[] {
  if (!c) return [element("p", "", `No destinations ${state}.`)];
  const nodes = [
    element("h3", "", `${count(c.targets, "destination", "destinations")} ${state}`),
    ...describeLinks(c.links.flatMap((i) => matrix.links[i] ?? [])),
  ];
  if (c.omitted > 0) nodes.push(element("p", "muted", `${integer(c.omitted)} more. To list them, use -n or --from.`));
  return nodes;
}

/** Draws how many destinations the clients of each namespace can reach in each other namespace. */
export function drawAccessMatrix(matrix: AccessMatrix, label: string, width: number, signal: AbortSignal): Node[] {
  const first = matrix.links[0]?.change;
  const change = first === "narrowed" ? "lost" : first;
  const state = change ? `with ${change} access` : "reachable";
  const model = {
    ...matrix,
    className: change ?? "",
    max: Math.max(...matrix.cells.map((c) => c.targets)),
    subject: "Client",
    subjects: "Clients",
    legend: `Destinations ${state}`,
    hasCounts: true,
    format: integer,
    value: (c: AccessCell) => c.targets,
    tooltip: (c: AccessCell) => count(c.targets, "destination", "destinations"),
    describe: (c?: AccessCell) => describe(matrix, state, c),
  };
  return drawMatrix(model, label, width, signal);
}
