package cache

import (
	"runtime"
	"testing"
	"weak"
)

const marker = "marker"

func put(c *Cache, rights Rights) {
	_, store := Load[string](c, "key", rights)
	store(marker)
}

func wantValue(t *testing.T, c *Cache, rights Rights, want string) {
	t.Helper()
	if got, _ := Load[string](c, "key", rights); got != want {
		t.Errorf("value with rights %q = %q, want %q", rights, got, want)
	}
}

func TestForgetEmptiesOnlyTheCachesOfItsGroup(t *testing.T) {
	t.Parallel()
	var group, otherGroup Group
	first, second, other := group.New(), group.New(), otherGroup.New()
	for _, c := range []*Cache{first, second, other} {
		put(c, nil)
	}

	group.Forget()
	wantValue(t, first, nil, "")
	wantValue(t, second, nil, "")
	wantValue(t, other, nil, marker)
}

func TestValueThatWasReadBeforeForgetIsNotStored(t *testing.T) {
	t.Parallel()
	var group Group
	c := group.New()
	_, store := Load[string](c, "key", nil)
	group.Forget()
	store(marker)
	wantValue(t, c, nil, "")

	put(c, nil)
	wantValue(t, c, nil, marker)
}

func TestEntryEndsWithAnyOfItsRights(t *testing.T) {
	t.Parallel()
	c := new(Group).New()
	put(c, Rights{"orders", "people"})
	wantValue(t, c, Rights{"people", "goods", "orders"}, marker)
	wantValue(t, c, Rights{"orders", "goods"}, "")
	wantValue(t, c, Rights{"orders", "people"}, "")
}

func TestGroupDoesNotKeepACacheWithoutOwner(t *testing.T) {
	t.Parallel()
	var group Group
	dropped := weak.Make(group.New())
	runtime.GC()
	group.Forget()
	group.New()
	if dropped.Value() != nil || len(group.members) != 1 {
		t.Errorf("dropped cache = %v with %d members, want nil with 1", dropped.Value(), len(group.members))
	}
}
