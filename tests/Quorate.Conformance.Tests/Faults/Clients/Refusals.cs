using System.Text.RegularExpressions;
using Quorate.Client.Calls;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Which failures say for certain that nothing happened. The product's client decides by the same table.</summary>
internal static partial class Refusals
{
    /// <summary>Whether a failed call of our own client may have had an effect.</summary>
    public static bool MayHaveHappened(RpcFailure failure) => MayHaveHappened(failure.Status, failure.Message, failure.WasSent);

    /// <summary>The same of etcdctl, which prints the server's words and keeps its status to itself.</summary>
    public static bool MayHaveHappenedOfEtcdctl(string error) =>
        MayHaveHappened(StatusCode.Unknown, LastError().Match(error).Groups["words"].Value.TrimEnd(), wasSent: true);

    /// <summary>The same of python_worker.py: <c>error UNAVAILABLE 'etcdserver: no leader'</c>.</summary>
    public static bool MayHaveHappenedOfPython(string line)
    {
        Match match = PythonError().Match(line);
        _ = Enum.TryParse(match.Groups["status"].Value.Replace("_", "", StringComparison.Ordinal), ignoreCase: true, out StatusCode status);
        return MayHaveHappened(match.Success && status != StatusCode.OK ? status : StatusCode.Unknown, match.Groups["words"].Value, wasSent: true);
    }

    private static bool MayHaveHappened(StatusCode status, string words, bool wasSent) =>
        FailureClassifier.Of(status, words, wasSent) == FailureKind.Unknown;

    [GeneratedRegex("^Error: (?<words>.*)$", RegexOptions.Multiline | RegexOptions.RightToLeft)]
    private static partial Regex LastError();

    [GeneratedRegex("^error (?<status>[A-Z_]+) ['\"](?<words>.*)['\"]$")]
    private static partial Regex PythonError();
}
