// Package stats decides whether a difference between runs can be explained by
// chance. The same plan can have different results, so a few runs prove little.
package stats

import "math"

// Rare is the limit for this decision. If the probability that a difference
// occurs by chance alone is less than Rare, the difference counts as real.
const Rare = 0.05

// Share is the number of trials with one kind of result (N), among all trials
// (All).
type Share struct {
	N   int `json:"n"`
	All int `json:"all"`
}

// Of returns the share as a number from 0 to 1.
func (s Share) Of() float64 { return float64(s.N) / float64(max(1, s.All)) }

// Add counts one more trial. hit is true if the trial had the result that N
// counts.
func (s *Share) Add(hit bool) {
	s.All++
	if hit {
		s.N++
	}
}

// Interval returns the 95 % confidence interval of a share by Wilson's score.
func (s Share) Interval() (low, high float64) {
	if s.All == 0 {
		return 0, 1
	}
	const z = 1.959964
	n, p := float64(s.All), s.Of()
	middle := p + z*z/(2*n)
	half := z * math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	return max(0, (middle-half)/(1+z*z/n)), min(1, (middle+half)/(1+z*z/n))
}

// Exceeds returns the probability that chance alone makes s as much
// greater than `other` as it is, or even more (Fisher's exact test, one-sided).
func (s Share) Exceeds(other Share) float64 {
	hits, all := s.N+other.N, s.All+other.All
	p := 0.0
	for i := s.N; i <= min(s.All, hits); i++ {
		p += math.Exp(logChoose(hits, i) + logChoose(all-hits, s.All-i) - logChoose(all, s.All))
	}
	return min(1, p)
}

// logChoose returns the logarithm of the binomial coefficient.
func logChoose(n, k int) float64 {
	if k < 0 || k > n {
		return math.Inf(-1)
	}
	f := func(n int) float64 { l, _ := math.Lgamma(float64(n + 1)); return l }
	return f(n) - f(k) - f(n-k)
}

// CleanRuns returns how many runs without a hit would prove that the rate is
// now lower than in s. CleanRuns returns 0 if no number of runs could prove
// this.
func (s Share) CleanRuns() int {
	for n := 1; n <= 1_000_000; n += max(1, n/100) {
		if s.Exceeds(Share{All: n}) <= Rare {
			return n
		}
	}
	return 0
}

// SPRT decides whether a rate is high or low, with as few trials as possible
// (Wald's sequential probability ratio test).
type SPRT struct {
	// Low and High are the two possible rates. If the real rate is one of these
	// two, Sure is the probability of the right answer.
	Low, High, Sure float64
	Share
}

// Decided tells which rate fits the trials: `high` is true for High, and false
// for Low. `decided` is false if there were too few trials.
func (t SPRT) Decided() (high, decided bool) {
	hits, misses := float64(t.N), float64(t.All-t.N)
	ratio := hits*math.Log(t.High/t.Low) + misses*math.Log((1-t.High)/(1-t.Low))
	return ratio > 0, math.Abs(ratio) >= math.Log(t.Sure/(1-t.Sure))
}
