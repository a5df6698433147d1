using System.Globalization;
using System.Reflection;
using Quorate.Fixtures;
using Xunit.v3;

[assembly: RecordsCpuTime]

namespace Quorate.Fixtures;

/// <summary>
/// Records the CPU time of each test in the folder that TESTED_CPU_TIMES names, which the scripts in .ci set. The time
/// includes the child processes that have ended. Tests that run at the same time share it equally. Time between tests
/// counts for the previous test, because that is when the servers of its class end.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class RecordsCpuTimeAttribute : BeforeAfterTestAttribute
{
    private const string Variable = "TESTED_CPU_TIMES";
    private const double TicksPerSecond = 100;

    private static readonly string? Folder = TakeFolder();
    private static readonly Dictionary<string, double> Seconds = [];
    private static readonly List<string> Running = [];
    private static string? _previous;
    private static double _counted;

    public override void Before(MethodInfo methodUnderTest, IXunitTest test) => Count(methodUnderTest, starts: true);

    public override void After(MethodInfo methodUnderTest, IXunitTest test) => Count(methodUnderTest, starts: false);

    // Some tests start this assembly again, and the time of such a child must not count twice.
    private static string? TakeFolder()
    {
        if (Environment.GetEnvironmentVariable(Variable) is not { Length: > 0 } folder) { return null; }
        Environment.SetEnvironmentVariable(Variable, null);
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Write(Path.Combine(folder, $"{Environment.ProcessId}.cpu"));
        return folder;
    }

    private static void Count(MethodInfo method, bool starts)
    {
        if (Folder is null) { return; }
        string name = $"{method.ReflectedType!.FullName} {method.Name}";
        lock (Seconds)
        {
            Share();
            _previous = name;
            if (starts) { Running.Add(name); }
            else { Running.Remove(name); }
        }
    }

    private static void Share()
    {
        // The fields 14 to 17 have the user and system time of this process, and those of its ended children.
        string status = File.ReadAllText("/proc/self/stat");
        double total = status[(status.LastIndexOf(')') + 2)..].Split(' ')[11..15]
            .Sum(static ticks => long.Parse(ticks, CultureInfo.InvariantCulture)) / TicksPerSecond;
        List<string> tests = Running.Count == 0 && _previous is not null ? [_previous] : Running;
        foreach (string test in tests)
        {
            Seconds[test] = Seconds.GetValueOrDefault(test) + ((total - _counted) / tests.Count);
        }

        _counted = total;
    }

    private static void Write(string file)
    {
        lock (Seconds)
        {
            Share();
            File.WriteAllLines(
                file, Seconds.Select(static test => FormattableString.Invariant($"{test.Value:F2} {test.Key}")));
        }
    }
}
