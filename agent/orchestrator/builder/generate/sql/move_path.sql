-- Computes the path of a copied row. From the row upward, each key is replaced with the key of the corresponding copy.
-- The path is unchanged from the first ancestor without a copy.
CREATE FUNCTION {function}(path text, wanted bigint, copy bigint) RETURNS text LANGUAGE plpgsql STABLE STRICT AS
$$
DECLARE
  parts text[] := ARRAY(SELECT m[1] FROM regexp_matches(path, {key_pattern}, 'g') m);
  gaps text[] := regexp_split_to_array(path, {key_pattern});
  moved text := gaps[cardinality(gaps)];
  part text;
  old {key_type};
  j bigint;
  created timestamptz;
  new text;
BEGIN
  FOR i IN REVERSE cardinality(parts)..1 LOOP
    part := parts[i];
    SELECT x.{key}, copy % nullif(x.copies, 0), x.before + 1 + copy % nullif(x.copies, 0), x.at
    INTO old, copy, j, created
    FROM {plan} x WHERE x.{key} = {old_key} AND x.period = wanted;
    IF j IS NOT NULL THEN
      new := ({new_key})::text;
      part := CASE WHEN strpos(new, '-') = 0 THEN lpad(new, greatest(length(new), length(part)), '0')
        WHEN strpos(part, '_') > 0 THEN replace(new, '-', '_') WHEN strpos(part, '-') = 0 THEN replace(new, '-', '') ELSE new END;
    END IF;
    moved := gaps[i] || part || moved;
  END LOOP;
  RETURN moved;
END
$$
