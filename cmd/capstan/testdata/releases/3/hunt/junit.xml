<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="capstan" tests="1" failures="0" errors="0" skipped="0">
  <testcase name="The violation nonlinearizable needs only a kill of n2 for 282.00 ms. This plan shows it each time. With other seeds, 3 of 10 more runs showed it (95 %: 11–60 %). It came in 2 of 2 runs." classname="capstan.sim.async" file="0001-nonlinearizable" time="6.010">
    <system-out>violation, allowed; nonlinearizable (1); not linearizable on key 0 of 1: write 19 (process 0 on n1) was acknowledged at 0.907 s, 327.1 ms before read (process 1 on n2) began at 1.234 s, yet that read returned 17, which write 19 had overwritten. For cas 16→17, only the new value matters here, not the value it found. Between these operations, from 0.810 s to 1.092 s, fault kill:n2 was in force.&#xA;rerun: capstan run --plan hunt/0001-nonlinearizable/plan.yaml</system-out>
  </testcase>
</testsuite>
