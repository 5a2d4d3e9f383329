import { Badge } from '../ui';

/** Shows broker ids, and marks those that are added and removed. */
export function Replicas({ replicas, adding, removing }: { replicas: number[]; adding: number[]; removing: number[] }) {
  return (
    <span className="nowrap">
      {replicas.map((id) =>
        adding.includes(id) ? (
          <Badge key={id} tone="ok" title="Added">
            +{id}
          </Badge>
        ) : removing.includes(id) ? (
          <Badge key={id} tone="bad" title="Removed">
            −{id}
          </Badge>
        ) : (
          <Badge key={id}>{id}</Badge>
        ),
      )}
    </span>
  );
}
