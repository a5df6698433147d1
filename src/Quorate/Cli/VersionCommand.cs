using System.CommandLine;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;

namespace Quorate.Cli;

/// <summary><c>quorate version</c>.</summary>
internal static class VersionCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        Option<string> format = Common.Format();
        var verb = new Verb(
            "version", "Print the version, build commit, .NET runtime and operating system.",
            "quorate version", "quorate version --format json")
        {
            format,
        };
        verb.SetAction(parsed =>
        {
            TextWriter output = parsed.InvocationConfiguration.Output;
            (string Name, string Value)[] facts =
            [
                ("version", BuildInfo.Version),
                ("commit", BuildInfo.Commit),
                ("runtime", RuntimeInformation.FrameworkDescription),
                ("os", $"{RuntimeInformation.OSDescription} {RuntimeInformation.OSArchitecture}"),
            ];
            if (Common.IsJson(parsed, format))
            {
                output.WriteLine(new JsonObject(facts.Select(f => KeyValuePair.Create(f.Name, (JsonNode?)f.Value))).ToJsonString());
            }
            else
            {
                foreach ((string name, string value) in facts) { output.WriteLine($"{name,-8} {value}"); }
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }
}
