using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.TestKit;

/// <summary>
/// Collects the errors in a server's log for <see cref="FailsOnLoggedErrorsAttribute"/>. They count against the test
/// class that creates the watch. Those of a server that several classes share count against the next test that ends.
/// </summary>
public sealed partial class ErrorWatch
{
    private const string Shared = "";

    private static readonly ConcurrentDictionary<string, ErrorWatch> ByClass = new();

    private readonly List<(string Event, string Line)> _errors = [];
    private readonly List<(string Path, StreamReader Reader)> _files = [];

    private ErrorWatch()
    {
    }

    /// <summary>The watch of the calling test's class. Get it before the server starts, and keep it.</summary>
    public static ErrorWatch Current => Of(TestContext.Current.TestClass?.TestClassName ?? Shared);

    internal static ErrorWatch OfSharedServers => Of(Shared);

    /// <summary>The events that the last test expected. Its servers may still log them while they stop.</summary>
    internal string[] LastExpected { get; set; } = [];

    /// <summary>Records an error.</summary>
    public void Add(string name, string line)
    {
        lock (_errors) { _errors.Add((name, line)); }
    }

    /// <summary>Records a line of a log in any format, if it is an error.</summary>
    public void Read(string line)
    {
        if (ErrorLine().Match(line) is { Success: true } error) { Add(error.Groups["event"].Value, line); }
    }

    /// <summary>Reads a log file after each test, also if the test has deleted it.</summary>
    public void Follow(string path)
    {
        var file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        lock (_errors) { _files.Add((path, new(file))); }
    }

    /// <summary>Removes the errors with the selected events, and returns their lines.</summary>
    public string[] Take(Func<string, bool> selects)
    {
        lock (_errors)
        {
            foreach ((string path, StreamReader reader) in _files.ToArray())
            {
                while (reader.ReadLine() is { } line) { Read(line); }
                if (File.Exists(path)) { continue; }
                reader.Dispose();
                _files.Remove((path, reader));
            }

            string[] lines = [.. _errors.Where(error => selects(error.Event)).Select(static error => error.Line)];
            _errors.RemoveAll(error => selects(error.Event));
            return lines;
        }
    }

    private static ErrorWatch Of(string owner) => ByClass.GetOrAdd(owner, static _ => new());

    [GeneratedRegex("""(Z level=error event=|(^\{"level":"error"|Z\terror\t).*?"event":")(?<event>[\w-]+)""")]
    private static partial Regex ErrorLine();
}
