<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="capstan sim/async" tests="3" failures="0" errors="0" skipped="0" time="6.012" timestamp="2026-12-26T16:13:51">
  <testcase name="register/linearizable seed=5" classname="capstan.sim.async" file="matrix/02-sim-async-fault-kill-1s-2s/plan.yaml" time="0.000">
    <system-out>rerun: capstan run sim/async --workload register --level bug=none --level read=primary --fault &#39;kill 1s @2s&#39; --nodes 5 --rate 30 --time-limit 4s --seed 5</system-out>
  </testcase>
  <testcase name="register/faults seed=5" classname="capstan.sim.async" file="matrix/02-sim-async-fault-kill-1s-2s/plan.yaml" time="0.000">
    <system-out>rerun: capstan run sim/async --workload register --level bug=none --level read=primary --fault &#39;kill 1s @2s&#39; --nodes 5 --rate 30 --time-limit 4s --seed 5</system-out>
  </testcase>
  <testcase name="register/strength seed=5" classname="capstan.sim.async" file="matrix/02-sim-async-fault-kill-1s-2s/plan.yaml" time="0.000">
    <system-out>rerun: capstan run sim/async --workload register --level bug=none --level read=primary --fault &#39;kill 1s @2s&#39; --nodes 5 --rate 30 --time-limit 4s --seed 5</system-out>
  </testcase>
</testsuite>
