package redis

// script is a Lua script that the server runs atomically.
type script string

// writing begins each script with a write that changes nothing, so that a server that takes no writes refuses the
// script. A replica would otherwise run it until its first write. Redis 6 puts a prefix before the code of the error.
const writing = `local no = redis.pcall('DEL', KEYS[1] .. '-')
if no ~= 0 then return {err = no.err:match('^@user_script.-%-(%u+ .*)') or no.err} end`

// withKeys returns a function that builds the command to run the script with
// these keys. The arguments of the function become the arguments of the script.
func (s script) withKeys(keys ...string) func(args ...any) command {
	return func(args ...any) command {
		c := append(make(command, 0, 3+len(keys)+len(args)), "EVAL", string(s), len(keys))
		for _, k := range keys {
			c = append(c, k)
		}
		return append(c, args...)
	}
}

const (
	// The script `swap` changes a value from old to new, or returns the current
	// value.
	swap = writing + swapOnPrimary

	swapOnPrimary script = `
local v = redis.call('GET', KEYS[1])
if v ~= ARGV[1] then return {0, v} end
redis.call('SET', KEYS[1], ARGV[2])
return 1`

	// openAccounts creates a list of balances, unless it exists.
	openAccounts script = writing + `
if redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
local all = {}
for i = 1, tonumber(ARGV[1]) do all[i] = ARGV[2] end
return redis.call('RPUSH', KEYS[1], unpack(all))`

	// The script `transfer` returns 0 if the balance is too low.
	transfer script = writing + `
local from = tonumber(redis.call('LINDEX', KEYS[1], ARGV[1])) - ARGV[3]
local to = tonumber(redis.call('LINDEX', KEYS[1], ARGV[2])) + ARGV[3]
if from < 0 or ARGV[1] == ARGV[2] then return 0 end
redis.call('LSET', KEYS[1], ARGV[1], string.format('%.0f', from))
redis.call('LSET', KEYS[1], ARGV[2], string.format('%.0f', to))
return 1`

	// The script `acquire` does the same as SET NX PX, and also returns a new
	// fencing token.
	acquire script = writing + `
if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return false end
return redis.call('INCR', KEYS[2])`

	// The script `release` deletes a lock if the given owner still has the
	// lock.
	release script = writing + `
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('DEL', KEYS[1])`

	// The script `present` compares a token with the last token that was
	// recorded for the data of a lock. If the recorded token is greater, the
	// script returns nil. If not, the script records the new token, and returns
	// the data, or '' if there is no data. With a second argument, the script
	// first replaces the data by this argument.
	present script = writing + `
local seen = redis.call('GET', KEYS[2])
if seen and tonumber(seen) > tonumber(ARGV[1]) then return false end
redis.call('SET', KEYS[2], ARGV[1])
if ARGV[2] then redis.call('SET', KEYS[1], ARGV[2]) end
return redis.call('GET', KEYS[1]) or ''`
)
