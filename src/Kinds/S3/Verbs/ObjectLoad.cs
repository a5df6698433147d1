using System.Text;
using Quorate.Bench.Signed;

namespace Quorate.S3.Verbs;

/// <summary>The requests of <c>quorate s3 bench</c>.</summary>
internal sealed class ObjectLoad(LoadPlan plan) : SignedLoad(plan)
{
    private const int MaxReadKeys = 16; // For each client.
    private const int ReadBytes = 8 * 1024 * 1024;
    private const int StampDistance = 64 * 1024;

    private readonly long _run = Random.Shared.NextInt64();

    protected override void CreateContainer(LoadConnection connection)
    {
        string settings = Plan.Region == "us-east-1" ? "" : "<CreateBucketConfiguration>"
            + $"<LocationConstraint>{Plan.Region}</LocationConstraint></CreateBucketConfiguration>";
        (int status, _, string error) = connection.Send("PUT", $"/{Plan.Container}", Encoding.UTF8.GetBytes(settings));
        if (status is not (200 or 409)) { throw Refusal("creating the bucket", status, error); }
    }

    protected override Action<long> PrepareClient(LoadConnection connection, int client)
    {
        string prefix = $"/{Plan.Container}/{_run:x16}/{client}";
        byte[] body = new byte[Plan.Size];
        Random.Shared.NextBytes(body);
        if (Plan.IsPut) { return number => Put(connection, $"{prefix}/{number}", body); }

        int keys = Math.Clamp(ReadBytes / Math.Max(1, Plan.Size), 1, MaxReadKeys);
        for (int key = 0; key < keys; key++) { Put(connection, $"{prefix}/{key}", body); }
        return number => Get(connection, $"{prefix}/{number % keys}", Plan.Size);
    }

    private static void Put(LoadConnection connection, string path, byte[] body)
    {
        // Some servers store equal blocks once, so no two bodies share one.
        for (int at = 0; at + sizeof(long) <= body.Length; at += StampDistance)
        {
            Random.Shared.NextBytes(body.AsSpan(at, sizeof(long)));
        }

        (int status, _, string error) = connection.Send("PUT", path, body);
        if (status != 200) { throw Refusal($"PUT {path}", status, error); }
    }

    private static void Get(LoadConnection connection, string path, int size)
    {
        (int status, long length, string error) = connection.Send("GET", path, []);
        if (status != 200) { throw Refusal($"GET {path}", status, error); }
        if (length != size) { throw new IOException($"GET {path} returned {length} bytes instead of {size}"); }
    }
}
