using System.Reflection;
using Xunit;
using Xunit.v3;

namespace Quorate.TestKit;

/// <summary>Fails each test of an assembly whose servers log an error that the test does not expect.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
public sealed class FailsOnLoggedErrorsAttribute : BeforeAfterTestAttribute
{
    private static readonly string[] AlwaysExpected =
    [
        // A busy test machine can cause these in any test.
        "loop-stalled", "disk-stalled", "job-stalled",

        // Only a test that sets a quota can reach one.
        "quota-reached",

        // These say why a member refuses to run. A test that needs the member fails without it.
        "start-failed", "removed", "given-up", "identity-in-doubt",
    ];

    private static ErrorWatch[] Watches => [ErrorWatch.Current, ErrorWatch.OfSharedServers];

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        foreach (ErrorWatch watch in Watches) { watch.Take(name => watch.LastExpected.Contains(name)); }
    }

    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        string[] expected =
        [
            .. AlwaysExpected,
            .. methodUnderTest.GetCustomAttribute<ExpectsErrorsAttribute>()?.Events ?? [],
            .. methodUnderTest.ReflectedType!.GetCustomAttribute<ExpectsErrorsAttribute>()?.Events ?? [],
        ];
        List<string> errors = [];
        foreach (ErrorWatch watch in Watches)
        {
            watch.LastExpected = expected;
            errors.AddRange(watch.Take(name => !expected.Contains(name)));
        }

        Assert.True(errors.Count == 0, $"A server logged unexpected errors:\n{string.Join('\n', errors.Take(30))}");
    }
}
