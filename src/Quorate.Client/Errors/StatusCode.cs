namespace Quorate.Client;

/// <summary>The gRPC status codes, with their standard names and numbers.</summary>
public enum StatusCode
{
    /// <summary>The request succeeded.</summary>
    OK = 0,

    /// <summary>The caller canceled the request.</summary>
    Canceled = 1,

    /// <summary>An error occurred that has no more specific code.</summary>
    Unknown = 2,

    /// <summary>The request is invalid.</summary>
    InvalidArgument = 3,

    /// <summary>The request timed out.</summary>
    DeadlineExceeded = 4,

    /// <summary>The requested entity does not exist.</summary>
    NotFound = 5,

    /// <summary>The entity already exists.</summary>
    AlreadyExists = 6,

    /// <summary>The user lacks permission for the request.</summary>
    PermissionDenied = 7,

    /// <summary>A quota, rate limit or size limit was exceeded.</summary>
    ResourceExhausted = 8,

    /// <summary>The server is not in the state that the request requires.</summary>
    FailedPrecondition = 9,

    /// <summary>The request was aborted because of a conflict.</summary>
    Aborted = 10,

    /// <summary>The request is outside the range that is currently valid.</summary>
    OutOfRange = 11,

    /// <summary>The server does not implement the request.</summary>
    Unimplemented = 12,

    /// <summary>An internal server error occurred.</summary>
    Internal = 13,

    /// <summary>The service is temporarily unavailable.</summary>
    Unavailable = 14,

    /// <summary>Data was lost or corrupted.</summary>
    DataLoss = 15,

    /// <summary>The request has no valid authentication credentials.</summary>
    Unauthenticated = 16,
}
