using Amazon.Runtime;
using Quorate.Aws;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>A load whose clients are those of the AWS SDK, with their default retries.</summary>
internal abstract class AwsLoad<TClient>(LoadScene scene, string protocol) : Load<TClient>(scene, protocol)
    where TClient : class, IDisposable
{
    protected AWSCredentials Credentials => new BasicAWSCredentials(
        Scene.Cluster.Login?.AccessKeyId ?? "any", Scene.Cluster.Login?.SecretAccessKey ?? "any");

    protected abstract TClient NewClient(int[] members);

    /// <summary>Points a configuration at these members.</summary>
    protected TConfig Addressed<TConfig>(TConfig config, ServedProtocol served, int[] members)
        where TConfig : ClientConfig => config.UseQuorate(
        string.Join(',', members.Select(member => Scene.Cluster.AddressOf(member, served))),
        new() { CaFile = Scene.Cluster.CaFile });

    protected override Task<TClient> ConnectAsync(int index, int[] members, bool isPatient, CancellationToken stop)
    {
        AwsAttempts.Enable();
        return Task.FromResult(NewClient(members));
    }

    protected override Task CloseAsync(TClient client, bool hasCrashed)
    {
        client.Dispose();
        return Task.CompletedTask;
    }

    protected override bool IsRefusal(Exception failure) =>
        AwsAttempts.Current is { Unknown: 0 } && AwsAttempts.IsRefusal(failure);
}
