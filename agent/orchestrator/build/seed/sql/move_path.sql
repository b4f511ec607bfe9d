-- Computes the path of a copied row. From the row upward, each key is replaced with the key of the corresponding copy.
-- The path is unchanged from the first ancestor without a copy.
CREATE FUNCTION %[1]s(path text, wanted bigint, copy bigint) RETURNS text LANGUAGE plpgsql STABLE STRICT AS
$$
DECLARE
  parts text[] := ARRAY(SELECT m[1] FROM regexp_matches(path, %[2]s, 'g') m);
  gaps text[] := regexp_split_to_array(path, %[2]s);
  moved text := gaps[cardinality(gaps)];
  part text;
  old %[5]s;
  j bigint;
  new text;
BEGIN
  FOR i IN REVERSE cardinality(parts)..1 LOOP
    part := parts[i];
    SELECT x.%[4]s, copy %% nullif(x.copies, 0), x.before + 1 + copy %% nullif(x.copies, 0) INTO old, copy, j
    FROM %[3]s x WHERE x.%[4]s = %[7]s AND x.period = wanted;
    IF j IS NOT NULL THEN
      new := (%[6]s)::text;
      part := CASE WHEN strpos(new, '-') = 0 THEN lpad(new, greatest(length(new), length(part)), '0')
        WHEN strpos(part, '_') > 0 THEN replace(new, '-', '_') WHEN strpos(part, '-') = 0 THEN replace(new, '-', '') ELSE new END;
    END IF;
    moved := gaps[i] || part || moved;
  END LOOP;
  RETURN moved;
END
$$
