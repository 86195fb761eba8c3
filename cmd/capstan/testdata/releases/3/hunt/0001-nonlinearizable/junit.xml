<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="capstan sim/async" tests="3" failures="0" errors="0" skipped="0" time="6.010" timestamp="2026-12-26T16:14:32">
  <testcase name="register/linearizable seed=10" classname="capstan.sim.async" file="hunt/0001-nonlinearizable/plan.yaml" time="0.000">
    <system-out>as expected: not linearizable on key 0 of 1: write 19 (process 0 on n1) was acknowledged at 0.907 s, 327.1 ms before read (process 1 on n2) began at 1.234 s, yet that read returned 17, which write 19 had overwritten. For cas 16→17, only the new value matters here, not the value it found. Between these operations, from 0.810 s to 1.092 s, fault kill:n2 was in force.&#xA;not linearizable on key 0 of 1: write 19 (process 0 on n1) was acknowledged at 0.907 s, 327.1 ms before read (process 1 on n2) began at 1.234 s, yet that read returned 17, which write 19 had overwritten. For cas 16→17, only the new value matters here, not the value it found. Between these operations, from 0.810 s to 1.092 s, fault kill:n2 was in force.&#xA;&#xA;nonlinearizable on key 0:&#xA;write 19 (process 0 on n1) was acknowledged at 0.907 s, 327.1 ms before read (process 1 on n2) began at 1.234 s, yet that read returned 17, which write 19 had overwritten. For cas 16→17, only the new value matters here, not the value it found. Between these operations, from 0.810 s to 1.092 s, fault kill:n2 was in force.&#xA;&#xA;rerun: capstan run --plan hunt/0001-nonlinearizable/plan.yaml</system-out>
  </testcase>
  <testcase name="register/faults seed=10" classname="capstan.sim.async" file="hunt/0001-nonlinearizable/plan.yaml" time="0.000">
    <system-out>rerun: capstan run --plan hunt/0001-nonlinearizable/plan.yaml</system-out>
  </testcase>
  <testcase name="register/strength seed=10" classname="capstan.sim.async" file="hunt/0001-nonlinearizable/plan.yaml" time="0.000">
    <system-out>rerun: capstan run --plan hunt/0001-nonlinearizable/plan.yaml</system-out>
  </testcase>
</testsuite>
