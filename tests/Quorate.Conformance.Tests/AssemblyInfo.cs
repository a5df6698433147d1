using Xunit.Sdk;
using Xunit.v3;

// Each test starts processes of its own; two cores are shared by all of them.
[assembly: Parallelization(Mode = ParallelMode.None)]
