-- Helpers of the build; the schema is dropped before the constraints are created.
CREATE SCHEMA foreshadow_seed;
SET search_path = foreshadow_seed, pg_catalog;

-- Rounds fractional copy counts while preserving their sum. running is the running sum of the fractions. The offset
-- keeps that sum away from whole numbers, where rounding errors would matter.
CREATE FUNCTION fraction(weight float8) RETURNS float8 LANGUAGE sql IMMUTABLE AS
$$ SELECT greatest(0, weight - floor(weight + 1e-9)) $$;
CREATE FUNCTION rounded(weight float8, running float8) RETURNS bigint LANGUAGE sql IMMUTABLE AS
$$ SELECT (floor(weight + 1e-9) + floor(running + 0.41421356) - floor(running - foreshadow_seed.fraction(weight) + 0.41421356))::bigint $$;

-- Rounds a running sum up or down. The threshold changes at random every eight units, because taking every n-th row of a
-- regular pattern would be biased. The result never decreases as the sum grows, and whole numbers stay the same.
CREATE FUNCTION dither(running float8, seed bigint) RETURNS float8 LANGUAGE sql IMMUTABLE AS
$$ SELECT floor(running + ((hashint8extended(floor(running / 8)::bigint, seed) & 63)::float8 + 0.41421356) / 64) $$;

-- The part of a unique text that carries its number: before the @ of an address, otherwise all of it.
CREATE FUNCTION numbered(v text) RETURNS text LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN strpos(v, '@') > 1 THEN left(v, strpos(v, '@') - 1) ELSE v END $$;

-- A text up to its last digit. Neither this nor numbered is STRICT, so that they are inlined.
CREATE FUNCTION to_last_digit(v text) RETURNS text LANGUAGE sql IMMUTABLE AS
$$ SELECT rtrim(v, translate(v, '0123456789', '')) $$;

-- Replaces the number in a text, within room characters (0 means unlimited). Different numbers give different texts.
CREATE FUNCTION renumber(v text, n bigint, room integer) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS
$$
DECLARE
  head text := foreshadow_seed.numbered(v);
  tail text := substr(v, length(head) + 1);
  stem text := foreshadow_seed.to_last_digit(head);
  width integer := length(stem) - length(rtrim(stem, '0123456789'));
  digits text := n::text;
BEGIN
  IF width > 15 THEN
    head := head || '-';
  ELSIF width > 0 THEN
    digits := lpad(digits, greatest(length(digits), width), '0');
    head := left(stem, -width);
    tail := substr(v, length(stem) + 1);
  END IF;
  IF room > 0 AND length(head) + length(digits) + length(tail) > room THEN
    digits := n::text;
    head := left(head, greatest(0, room - length(digits) - length(tail)));
    IF length(head) + length(digits) + length(tail) > room THEN
      tail := left(tail, greatest(0, room - length(digits)));
    END IF;
    IF length(digits) > room THEN
      RAISE EXCEPTION USING ERRCODE = '22003', MESSAGE = format('no unique value of %s characters is left', room);
    END IF;
  END IF;
  RETURN head || digits || tail;
END
$$;

-- Returns the position of the key's last occurrence if no digits follow it and only zeros and a non-digit precede it,
-- and 0 otherwise. A regular expression would have to be compiled for each key.
CREATE FUNCTION end_key(v text, key text) RETURNS integer LANGUAGE plpgsql IMMUTABLE STRICT AS
$$
DECLARE
  rest integer := strpos(reverse(v), reverse(key)) - 1;
  at integer := length(v) - rest - length(key) + 1;
BEGIN
  IF rest < 0 OR right(v, rest) ~ '[0-9]' OR rtrim(left(v, at - 1), '0') ~ '[0-9]$' THEN
    RETURN 0;
  END IF;
  RETURN at;
END
$$;

-- Replaces the key at the end of a text.
CREATE FUNCTION replace_last(v text, old text, new text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS
$$
DECLARE
  at integer := foreshadow_seed.end_key(v, old);
  head text;
BEGIN
  IF at = 0 THEN
    RETURN v;
  END IF;
  head := rtrim(left(v, at - 1), '0');
  RETURN head || lpad(new, greatest(length(new), at - 1 - length(head) + length(old)), '0') || substr(v, at + length(old));
END
$$;

-- Replaces the last occurrence of a slug. Returns NULL if there is none.
CREATE FUNCTION replace_slug(v text, old text, new text) RETURNS text LANGUAGE sql IMMUTABLE AS
$$ SELECT overlay(v PLACING new FROM length(v) - length(old) + 2 - nullif(strpos(reverse(v), reverse(old)), 0)
  FOR nullif(length(old), 0)) $$;

-- Replaces a JSON member if it equals the old value.
CREATE FUNCTION replace_member(v text, path text[], old text, new text) RETURNS text LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN new IS NULL OR strpos(v, '\u0000') > 0 OR v::jsonb #>> path IS DISTINCT FROM old THEN v
  ELSE jsonb_set(v::jsonb, path, CASE jsonb_typeof(v::jsonb #> path) WHEN 'number' THEN to_jsonb(new::numeric) ELSE to_jsonb(new) END)::text END $$;

-- Writes a number with the digits of an alphabet.
CREATE FUNCTION digits(n bigint, alphabet text, width integer) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS
$$
DECLARE
  base integer := length(alphabet);
  written text := '';
BEGIN
  FOR i IN 1..width LOOP
    written := substr(alphabet, (n % base)::integer + 1, 1) || written;
    n := n / base;
  END LOOP;
  RETURN written;
END
$$;

-- Replaces the last step of a fixed-width path such as 0001000A.
CREATE FUNCTION sibling(path text, n bigint, step integer) RETURNS text LANGUAGE sql IMMUTABLE STRICT AS
$$ SELECT left(path, -step) || foreshadow_seed.digits(n, '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ', step) $$;

-- Bytes of the same length that differ for each n; very short ones become eight bytes long.
CREATE FUNCTION renew(v bytea, kind text, n bigint) RETURNS bytea LANGUAGE sql IMMUTABLE STRICT AS
$$ SELECT overlay(v PLACING substr(sha512(convert_to(kind || n, 'UTF8')), 1, least(64, greatest(8, length(v)))) FROM 1) $$;

-- Turns a vector by a small angle within two of its dimensions, differently for each n. Its length stays the same, because
-- applications often normalize it.
CREATE FUNCTION nearby(v real[], n bigint) RETURNS real[] LANGUAGE plpgsql IMMUTABLE STRICT AS
$$
DECLARE
  i integer := 1 + n % cardinality(v);
  k integer := 1 + (n + 1) % cardinality(v);
  angle float8 := 0.02 + 0.06 * (hashint8(n) & 1048575) / 1048576;
  x float8 := v[i];
  y float8 := v[k];
BEGIN
  v[i] := x * cos(angle) - y * sin(angle);
  v[k] := x * sin(angle) + y * cos(angle);
  RETURN v;
END
$$;

-- Shifts a range by whole units or days.
CREATE FUNCTION bounds(v anyrange) RETURNS text LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN lower_inc(v) THEN '[' ELSE '(' END || CASE WHEN upper_inc(v) THEN ']' ELSE ')' END $$;
CREATE FUNCTION shift(v int4range, n bigint) RETURNS int4range LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN isempty(v) THEN v ELSE int4range((lower(v) + n)::integer, (upper(v) + n)::integer, foreshadow_seed.bounds(v)) END $$;
CREATE FUNCTION shift(v int8range, n bigint) RETURNS int8range LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN isempty(v) THEN v ELSE int8range(lower(v) + n, upper(v) + n, foreshadow_seed.bounds(v)) END $$;
CREATE FUNCTION shift(v numrange, n bigint) RETURNS numrange LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN isempty(v) THEN v ELSE numrange(lower(v) + n, upper(v) + n, foreshadow_seed.bounds(v)) END $$;
CREATE FUNCTION shift(v daterange, n bigint) RETURNS daterange LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN isempty(v) THEN v ELSE daterange(lower(v) + n::integer, upper(v) + n::integer, foreshadow_seed.bounds(v)) END $$;
CREATE FUNCTION shift(v tsrange, n bigint) RETURNS tsrange LANGUAGE sql IMMUTABLE AS
$$ SELECT CASE WHEN isempty(v) THEN v ELSE tsrange(lower(v) + n * interval '1 day', upper(v) + n * interval '1 day', foreshadow_seed.bounds(v)) END $$;
CREATE FUNCTION shift(v tstzrange, n bigint) RETURNS tstzrange LANGUAGE sql STABLE AS
$$ SELECT CASE WHEN isempty(v) THEN v ELSE tstzrange(lower(v) + n * interval '1 day', upper(v) + n * interval '1 day', foreshadow_seed.bounds(v)) END $$;
