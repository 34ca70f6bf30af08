package top

import "slices"

// AlsoLimit is the number of groups that each order of [Request.Also] selects. A stacked chart has as many bands.
const AlsoLimit = 6

// An Order is a statistic of a metric, by which items are ranked.
type Order struct {
	Sort Sort
	By   Statistic
}

// orders returns a request for each order that selects items. The first is r itself.
func (r *Request) orders() []*Request {
	all := []*Request{r}
	for _, order := range r.Also {
		other := *r
		other.Sort = order.Sort
		other.By = order.By
		other.Limit = AlsoLimit
		all = append(all, &other)
	}
	return all
}

// ordersByExtremes reports whether the score of a group depends on its sums in single slots.
func (r *Request) ordersByExtremes() bool { return r.Sort != Name && (r.By == Peak || r.By == Change) }

// needsLows reports whether any order depends on the lowest values.
func (r *Request) needsLows() bool {
	return r.By == Change || slices.ContainsFunc(r.Also, func(o Order) bool { return o.By == Change })
}

// rescore is like [Request.best], but scores the summaries first.
func (r *Request) rescore(all []*summary) (best, others []*summary) {
	for _, s := range all {
		s.score = r.score(s)
	}
	return r.best(all)
}

// selectAlso returns the groups that [Request.Also] selects, each once.
func (r *Request) selectAlso(groups []*summary) (selected []*summary) {
	for _, order := range r.orders()[1:] {
		best, _ := order.rescore(groups)
		for _, g := range best {
			if !slices.Contains(selected, g) {
				selected = append(selected, g)
			}
		}
	}
	return selected
}
