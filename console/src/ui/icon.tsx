import type { VNode } from "preact";

/** Each is a line drawing on a grid of 20 by 20. */
const PATHS = {
  box: "M2.5 3.5h15v4h-15zM4 7.5v9h12v-9M8 11h4",
  check: "M10 2.5a7.5 7.5 0 1 0 0 15a7.5 7.5 0 0 0 0-15M6.5 10.2l2.5 2.5l4.5-5",
  chip: "M5 5h10v10H5zM8.5 8.5h3v3h-3zM8 2v3M12 2v3M8 15v3M12 15v3M2 8h3M2 12h3M15 8h3M15 12h3",
  clock: "M10 2.5a7.5 7.5 0 1 0 0 15a7.5 7.5 0 0 0 0-15M10 6v4.3l2.8 1.7",
  document: "M4.5 2.5h7l4 4v11h-11zM11.5 2.5v4h4M7.5 10.5h5M7.5 13.5h5",
  download: "M10 3v10M6 9l4 4l4-4M3.5 16.5h13",
  gauge: "M4.5 16a7.5 7.5 0 1 1 11 0zM10 12l3-4.5",
  key: "M6 6.5a3.5 3.5 0 1 0 0 7a3.5 3.5 0 0 0 0-7M9.5 10H18M14 10v2.5M17 10v3",
  layers: "M10 3l7.5 3.8L10 10.6L2.5 6.8zM2.5 10.2L10 14l7.5-3.8M2.5 13.6l7.5 3.8l7.5-3.8",
  list: "M7 5h10M7 10h10M7 15h10M3 5h.5M3 10h.5M3 15h.5",
  lock: "M4 9h12v8.5H4zM6.5 9V6a3.5 3.5 0 0 1 7 0v3M10 12.3v2",
  menu: "M3 5.5h14M3 10h14M3 14.5h14",
  more: "M4 9.2a.8.8 0 1 0 .01 0M10 9.2a.8.8 0 1 0 .01 0M16 9.2a.8.8 0 1 0 .01 0",
  network: "M7.5 2.5h5v4h-5zM2.5 13.5h5v4h-5zM12.5 13.5h5v4h-5zM10 6.5V10M5 13.5V10h10v3.5",
  person: "M10 3a3.2 3.2 0 1 0 0 6.4A3.2 3.2 0 0 0 10 3M3.5 17.5c0-7 13-7 13 0",
  plus: "M10 4v12M4 10h12",
  server: "M2.5 3.5h15v5.5h-15zM2.5 11h15v5.5h-15zM5.5 6.25h.5M5.5 13.75h.5",
};

export type IconName = keyof typeof PATHS;

/** An icon only repeats the text beside it, so screen readers skip it. */
export const Icon = ({ name }: { name: IconName }): VNode => (
  <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
    <path d={PATHS[name]} />
  </svg>
);
