using Quorate.Browser.Tests;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

// One cluster and one browser for all tests, which break the one and look through the other.
[assembly: AssemblyFixture(typeof(Site))]
[assembly: Parallelization(Mode = ParallelMode.None)]
