<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="capstan" tests="2" failures="0" errors="0" skipped="0">
  <testcase name="sim/async fault=none" classname="capstan.sim.async" file="01-sim-async-fault-none" time="6.013">
    <system-out>none found; no violation found in 126 operations on 1 key; a linearization of each key was verified&#xA;rerun: capstan run sim/async --workload register --level bug=none --level read=primary --fault none --nodes 5 --rate 30 --time-limit 4s --seed 5</system-out>
  </testcase>
  <testcase name="sim/async fault=kill 1s @2s" classname="capstan.sim.async" file="02-sim-async-fault-kill-1s-2s" time="6.012">
    <system-out>none found; no violation found in 126 operations on 1 key; a linearization of each key was verified&#xA;rerun: capstan run sim/async --workload register --level bug=none --level read=primary --fault &#39;kill 1s @2s&#39; --nodes 5 --rate 30 --time-limit 4s --seed 5</system-out>
  </testcase>
</testsuite>
