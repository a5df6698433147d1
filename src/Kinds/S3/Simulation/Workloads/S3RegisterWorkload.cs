namespace Quorate.S3.Simulation;

/// <summary>Clients write, read and delete a few objects. Most writes have a condition.</summary>
internal sealed record S3RegisterWorkload : S3Workload
{
    public override string Name => "s3-registers";

    protected override void Act(SimS3Client client, Action<SimResponse> done)
    {
        string key = AnyKey(client);
        switch (client.Random.Below(10))
        {
            case < 2: Put(client, key, isConditional: false, done); break;
            case < 6: Put(client, key, isConditional: true, done); break;
            case < 9: Get(client, key, done); break;
            default: Delete(client, key, done); break;
        }
    }
}
