using System.Reflection;
using Quorate.Node.Logging;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

namespace Quorate.Server.Tests.House;

/// <summary>An unexpected error in a server's log fails the test that started the server.</summary>
public sealed class ErrorWatchTests
{
    [Fact]
    [ExpectsErrors("expected-event")]
    public void Only_unexpected_errors_fail_a_test_in_every_log_format()
    {
        var test = (IXunitTest)TestContext.Current.Test!;
        FailsOnLoggedErrorsAttribute check = GetType().Assembly.GetCustomAttribute<FailsOnLoggedErrorsAttribute>()!;
        foreach (LogFormat format in Enum.GetValues<LogFormat>())
        {
            string path = Path.GetTempFileName();
            ErrorWatch.Current.Follow(path);
            using (var file = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite))
            using (var log = new LineLog(file, format))
            {
                log.Write(LogSeverity.Warning, "mere-warning");
                log.Write(LogSeverity.Error, "expected-event");
                log.Write(LogSeverity.Error, "task-failed");
            }

            File.Delete(path);
            string failure = Assert.Throws<TrueException>(() => check.After(test.TestMethod.Method, test)).Message;
            Assert.Contains("task-failed", Assert.Single(failure.Split('\n')[1..]), StringComparison.Ordinal);
        }
    }
}
