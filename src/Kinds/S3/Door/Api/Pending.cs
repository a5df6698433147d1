namespace Quorate.S3.Door.Api;

internal static class S3Api
{
    public static ValueTask ServeAsync(S3Exchange exchange) => throw new S3Exception(S3Error.NotImplemented);
}

internal static class S3Operations
{
    public static (string Name, int Index)[] All { get; } = [];
}
