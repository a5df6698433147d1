using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>Clients copy objects, also onto themselves, while others overwrite and delete the sources.</summary>
internal sealed record S3CopyWorkload : S3Workload
{
    public override string Name => "s3-copies";

    protected override void Act(SimS3Client client, Action<SimResponse> done)
    {
        string key = AnyKey(client);
        switch (client.Random.Below(10))
        {
            case < 4 when LastSeen(key) is { } body: Copy(client, key, body, AnyKey(client), done); break;
            case < 6: Put(client, key, isConditional: false, done); break;
            case < 9: Get(client, key, done); break;
            default: Delete(client, key, done); break;
        }
    }

    // The condition on the source determines what the copy writes, even if its response is lost.
    private void Copy(SimS3Client client, string source, SimBody body, string target, Action<SimResponse> done)
    {
        long asked = Cluster.Now;
        HistoryOperation? write = source == target ? null : InvokeWrite(target, body);
        var request = new SimRequest(
            "PUT", PathOf(target), $"x-amz-copy-source: {PathOf(source)}", $"x-amz-copy-source-if-match: {body.ETag}",
            "x-amz-metadata-directive: REPLACE");
        Send(client, request, ["PreconditionFailed", "NoSuchKey"], response =>
        {
            bool isRight = !response.IsSuccess || SimResponse.Value(response.Text, "ETag") == body.ETag;
            Cluster.Demand(isRight, SimCheck.Answers, $"{request} has copied another body");
            if (write is not null) { Complete(write, response, body); }
            if (response.Status == 412) { RecordMismatch(source, body, asked); }
            else if (!response.IsFailure) { RecordRead(source, response.IsSuccess ? body : null, asked); }
            done(response);
        });
    }
}
