using Quorate.Checking.Checkers;

namespace Quorate.S3.Simulation;

/// <summary>
/// Clients share multipart uploads. They replace each other's parts, and complete and abort an upload at the same time
/// and again afterwards. An upload must end once, and in one way.
/// </summary>
internal sealed record S3UploadWorkload : S3Workload
{
    private readonly List<Upload> _uploads = [];

    public override string Name => "s3-uploads";

    protected override void Act(SimS3Client client, Action<SimResponse> done)
    {
        if (_uploads.Count == 0 || (_uploads[^1].IsClosed && client.Random.Chance(2, 3)))
        {
            Create(client, AnyKey(client), done);
            return;
        }

        Upload upload = client.Random.Chance(1, 6) ? _uploads[client.Random.Below(_uploads.Count)] : _uploads[^1];
        switch (client.Random.Below(16))
        {
            case < 5 when upload.Parts.Count > 0: Complete(client, upload, done); break;
            case < 12: UploadPart(client, upload, done); break;
            case < 15: Get(client, upload.Key, done); break;
            default: Abort(client, upload, done); break;
        }
    }

    private void Create(SimS3Client client, string key, Action<SimResponse> done) =>
        Send(client, new("POST", $"{PathOf(key)}?uploads"), [], response =>
        {
            string? id = SimResponse.Value(response.Text, "UploadId");
            if (response.IsSuccess) { _uploads.Add(new(key, $"{PathOf(key)}?uploadId={Uri.EscapeDataString(id!)}")); }
            done(response);
        });

    private void UploadPart(SimS3Client client, Upload upload, Action<SimResponse> done)
    {
        int number = 1 + client.Random.Below(3);
        SimBody part = NewBody(client);
        bool wasClosed = upload.IsClosed;
        var request = new SimRequest("PUT", $"{upload.Target}&partNumber={number}") { Body = part.Bytes };
        Send(client, request, ["NoSuchUpload"], response =>
        {
            DemandUnlessLost(!wasClosed || !response.IsSuccess, $"{request} succeeds after the upload has ended");
            if (response.IsSuccess) { upload.Parts[number] = part; }
            Note(upload, response, ending: null);
            done(response);
        });
    }

    // All requests that list the same parts are one write, because a repeated request must change nothing.
    private void Complete(SimS3Client client, Upload upload, Action<SimResponse> done)
    {
        KeyValuePair<int, SimBody>[] parts =
            [.. upload.Parts.Skip(upload.Parts.Count > 1 && client.Random.Chance(1, 4) ? 1 : 0)];
        SimBody body = Bodies.Join([.. parts.Select(static part => part.Value)]);
        if (upload.Writes.GetValueOrDefault(body.Number) is not { Operation.Outcome: not HistoryOutcome.Failed } write)
        {
            upload.Writes[body.Number] = write = new(InvokeWrite(upload.Key, body));
        }

        write.Unrefused++;
        upload.MayEnd = true;
        string list = string.Concat(parts.Select(static part =>
            $"<Part><PartNumber>{part.Key}</PartNumber><ETag>{part.Value.ETag}</ETag></Part>"));
        SimRequest request = new SimRequest("POST", upload.Target)
            .WithXml($"<CompleteMultipartUpload>{list}</CompleteMultipartUpload>");
        Send(client, request, ["NoSuchUpload", "InvalidPart"], response =>
        {
            bool isRight = !response.IsSuccess || SimResponse.Value(response.Text, "ETag") == body.ETag;
            DemandUnlessLost(isRight, $"{request} succeeds with other parts than it lists");
            bool isDecided = response.IsSuccess || (!response.IsUnknown && --write.Unrefused == 0);
            if (isDecided && write.Operation.IsUnknown) { Complete(write.Operation, response, body); }
            Note(upload, response, $"completed as {body.ETag}");
            done(response);
        });
    }

    private void Abort(SimS3Client client, Upload upload, Action<SimResponse> done)
    {
        upload.MayEnd = true;
        Send(client, new("DELETE", upload.Target), ["NoSuchUpload"], response =>
        {
            Note(upload, response, "aborted");
            done(response);
        });
    }

    private void Note(Upload upload, SimResponse response, string? ending)
    {
        if (response.Code == "NoSuchUpload")
        {
            DemandUnlessLost(upload.MayEnd, $"{upload.Target} is gone, although no client has ended it");
            upload.IsClosed = true;
        }
        else if (response.IsSuccess && ending is not null)
        {
            upload.Ending ??= ending;
            DemandUnlessLost(upload.Ending == ending, $"{upload.Target} was both {upload.Ending} and {ending}");
            upload.IsClosed = true;
        }
    }

    private sealed record Upload(string Key, string Target)
    {
        public SortedDictionary<int, SimBody> Parts { get; } = [];

        /// <summary>The attempts to complete it, by the number of the body that they would make.</summary>
        public Dictionary<int, Write> Writes { get; } = [];

        public bool MayEnd { get; set; }

        public bool IsClosed { get; set; }

        public string? Ending { get; set; }
    }

    private sealed record Write(HistoryOperation Operation)
    {
        public int Unrefused { get; set; }
    }
}
