using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Settings;

namespace Quorate.Members;

/// <summary><c>quorate member shrink</c>, which the Helm chart runs before it deletes pods.</summary>
internal static class ShrinkCommand
{
    /// <summary>Creates the command.</summary>
    public static Verb Create()
    {
        var replicas = new Argument<int>("replicas") { Description = "The number of pods that remain." };
        var from = new Option<int>("--from")
        {
            Description = "The number of pods before the change. If it is not larger, the command only cancels the "
                + "drains of an earlier attempt, and succeeds even if the cluster does not answer.",
            HelpName = "number",
            Required = true,
        };
        var peerUrl = new Option<string>("--peer-url")
        {
            Description = "The peer URL of any pod of the StatefulSet. The URLs of the other pods follow from it.",
            HelpName = "url",
            Required = true,
        };
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout(3600, "until the members have stopped"));
        var verb = new Verb(
            "shrink",
            "Drain and remove the members that a smaller Kubernetes StatefulSet would lose, and wait until they have "
            + "stopped. The Helm chart runs this command. It is safe to run again. Exit code 3 if the remaining "
            + "members cannot take the replicas, 10 if the time runs out.",
            $"quorate member shrink 3 --from 5 --peer-url {PodAddresses.Example}")
        {
            replicas, from, peerUrl, endpoints, timeout,
        };
        verb.SetAction(async (parsed, _) =>
        {
            (int after, int before) = (parsed.GetValue(replicas), parsed.GetValue(from));
            if (Math.Min(after, before) < 1 || Math.Max(after, before) > SettingKeys.MaxStatefulSetReplicas)
            {
                throw new CliException(
                    ExitCode.Usage,
                    $"Both numbers of pods must be from 1 to {SettingKeys.MaxStatefulSetReplicas}. Nothing was "
                    + "changed.");
            }

            string[] urls = Common.Addresses(peerUrl.Name, parsed.GetValue(peerUrl)!, AddressForm.Peer);
            if (urls.Length != 1 || ServerUrl.TryParse(urls[0], out ServerUrl? url) is not null
                || PodAddresses.Of(url!) is not { } pods)
            {
                throw new CliException(
                    ExitCode.Usage, $"{peerUrl.Name} needs the peer URL of one pod, such as {PodAddresses.Example}.");
            }

            using var signals = new StopSignals();
            using RpcClient client = Common.Client(parsed, endpoints);
            await new StatefulSetShrink(client, pods, after, before, parsed.InvocationConfiguration.Output)
                .RunAsync(Common.TimeoutOf(parsed, timeout), signals.Token);
            return (int)ExitCode.Ok;
        });
        return verb;
    }
}
