<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="capstan sim/raft" tests="3" failures="0" errors="0" skipped="0" time="8.035" timestamp="2026-12-26T16:11:25">
  <testcase name="register/linearizable seed=5" classname="capstan.sim.raft" file="raft/plan.yaml" time="0.000">
    <system-out>rerun: capstan run sim/raft --workload register --level bug=none --level read=linearizable --fault &#39;partition 2s @2s&#39; --nodes 5 --rate 20 --time-limit 5s --seed 5</system-out>
  </testcase>
  <testcase name="register/faults seed=5" classname="capstan.sim.raft" file="raft/plan.yaml" time="0.000">
    <system-out>rerun: capstan run sim/raft --workload register --level bug=none --level read=linearizable --fault &#39;partition 2s @2s&#39; --nodes 5 --rate 20 --time-limit 5s --seed 5</system-out>
  </testcase>
  <testcase name="register/strength seed=5" classname="capstan.sim.raft" file="raft/plan.yaml" time="0.000">
    <system-out>rerun: capstan run sim/raft --workload register --level bug=none --level read=linearizable --fault &#39;partition 2s @2s&#39; --nodes 5 --rate 20 --time-limit 5s --seed 5</system-out>
  </testcase>
</testsuite>
