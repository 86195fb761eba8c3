package sqltables

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/targets"
)

var errOtherPlan = errors.New("the server takes another plan")

// PrepareForms gives the empty tables of a run the indexes for its forms, and tries each form. If the server
// lacks one, the error is a *targets.LacksError with the forms that have failed, and the tables are of no more use.
func (c *Client) PrepareForms(ctx context.Context) error {
	all := c.dialect.Forms.Level().Parts
	lacking, why, err := c.tryForms(ctx, slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !c.has(name) }))
	if err != nil || lacking == nil {
		return err
	}
	// The other forms only save further attempts. Reads are left out, because all their indexes together would change the plans.
	isSettled := func(name string) bool { return c.has(name) || len(c.dialect.Forms.only([]string{name}).Reads) > 0 }
	others, _, _ := c.tryForms(ctx, slices.DeleteFunc(all, isSettled))
	return &targets.LacksError{
		Field: "level." + LevelForms, Values: append(lacking, others...), Why: fmt.Sprintf("a trial of %s has failed: %v", lacking[0], why),
	}
}

// tryForms returns the forms that the server lacks, and the reason for the first one.
func (c *Client) tryForms(ctx context.Context, names []string) (lacking []string, why, err error) {
	plain := New(c.session, c.dialect, nil)
	failures := map[string]error{}
	for _, r := range c.dialect.Forms.only(names).Reads { // all indexes come first, because each may change the other plans
		failures[r.Name] = plain.addIndexes(ctx, r)
	}
	for _, name := range names {
		failure := failures[name]
		if failure == nil {
			failure = plain.tryForm(ctx, name)
		}
		switch {
		case failure == nil:
			continue
		case !errors.Is(failure, errOtherPlan) && !c.session.Lacks(failure):
			return lacking, why, fmt.Errorf("prepare the form %s: %w", name, failure)
		case why == nil:
			why = failure
		}
		lacking = append(lacking, name)
	}
	return lacking, why, nil
}

func (c *Client) addIndexes(ctx context.Context, r Read) error {
	for _, sql := range []string{row{table: lists}.fill(r.NeedsText), row{table: lists}.fill(r.Needs), row{table: registers}.fill(r.Needs)} {
		if sql == "" {
			continue
		}
		if _, err := c.session.Change(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// tryForm tries a form in a transaction that is rolled back.
func (c *Client) tryForm(ctx context.Context, name string) error {
	forms, r := c.dialect.Forms.only([]string{name}), row{lists, 5}
	if name == newTables {
		_, err := c.session.Change(ctx, row{table: lists + "_0"}.fill(forms.Copy, "{like}", lists))
		return err
	}
	return c.session.Transact(ctx, func() (bool, error) {
		var values []string // a planner may skip an empty table
		for k := range 100 {
			values = append(values, row{key: k}.fill("({k}, {k}, {k}, '1')"))
		}
		_, err := c.session.Change(ctx, "INSERT INTO lists (pk, sk, nk, v) VALUES "+strings.Join(values, ", "))
		switch {
		case err != nil:
		case len(forms.Reads) > 0:
			err = c.checkPlan(ctx, forms.Reads[0], r)
		case len(forms.Writes) > 0:
			err = c.writeAs(ctx, forms.Writes[0], r, edit{value: quote("2"), appends: true})
		case name == savepoint || name == rolledBack || name == retry:
			err = c.withSavepoint(ctx, rolledBack, func() error { return nil })
		}
		return false, err
	})
}

func (c *Client) checkPlan(ctx context.Context, form Read, r row) error {
	if _, err := c.readAs(ctx, form, r, false); err != nil || form.Plan == "" {
		return err
	}
	rows, err := c.queryAs(ctx, form, c.forms.Explain+r.fill(form.SQL))
	if err != nil {
		return err
	}
	plan := strings.Join(strings.Fields(strings.Join(slices.Concat(rows...), " ")), " ")
	if !regexp.MustCompile(form.Plan).MatchString(plan) {
		return fmt.Errorf("%w: %s", errOtherPlan, plan)
	}
	return nil
}
