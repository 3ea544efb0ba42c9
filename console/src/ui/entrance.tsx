import type { ComponentChildren, VNode } from "preact";
import shield from "../shield.svg";

/** The page for someone who is not logged in. */
export function Entrance({ children }: { children: ComponentChildren }): VNode {
  return (
    <main class="log-in">
      <div class="card">
        <h1 class="brand">
          <img src={shield} alt="" />
          Custos
        </h1>
        {children}
      </div>
    </main>
  );
}
