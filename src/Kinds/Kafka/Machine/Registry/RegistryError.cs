namespace Quorate.Kafka.Machine.Registry;

/// <summary>The error codes of Confluent's API. Their first three digits are the HTTP status.</summary>
public enum RegistryError
{
    /// <summary>The request has succeeded.</summary>
    None = 0,

    /// <summary>The subject has changed since the door checked the schema. Clients never see this.</summary>
    Stale = 1,

    /// <summary>The request is malformed.</summary>
    BadRequest = 400,

    /// <summary>The client must log in.</summary>
    Unauthorized = 401,

    /// <summary>No call has this path.</summary>
    NotFound = 404,

    /// <summary>The path has no such method.</summary>
    WrongMethod = 405,

    /// <summary>The schema violates the compatibility level.</summary>
    Incompatible = 409,

    /// <summary>The host name is not allowed.</summary>
    WrongHost = 421,

    /// <summary>The user lacks a right.</summary>
    Denied = 40301,

    /// <summary>The subject has no versions.</summary>
    SubjectNotFound = 40401,

    /// <summary>The subject lacks the version.</summary>
    VersionNotFound = 40402,

    /// <summary>The schema is not registered.</summary>
    SchemaNotFound = 40403,

    /// <summary>The subject is soft-deleted already.</summary>
    SubjectDeleted = 40404,

    /// <summary>The subject must be soft-deleted first.</summary>
    SubjectNotDeleted = 40405,

    /// <summary>The version is soft-deleted already.</summary>
    VersionDeleted = 40406,

    /// <summary>The version must be soft-deleted first.</summary>
    VersionNotDeleted = 40407,

    /// <summary>The subject has no configuration of its own.</summary>
    NoConfig = 40408,

    /// <summary>The subject has no mode of its own.</summary>
    NoMode = 40409,

    /// <summary>The schema or a reference is not valid.</summary>
    InvalidSchema = 42201,

    /// <summary>The version is not a positive number.</summary>
    InvalidVersion = 42202,

    /// <summary>The compatibility level is unknown.</summary>
    InvalidLevel = 42203,

    /// <summary>The mode is unknown.</summary>
    InvalidMode = 42204,

    /// <summary>The mode or a limit forbids the request, or it needs a missing feature.</summary>
    NotPermitted = 42205,

    /// <summary>Another schema refers to the version.</summary>
    Referenced = 42206,

    /// <summary>The subject's name is not valid.</summary>
    InvalidSubject = 42208,

    /// <summary>The schema exceeds a limit.</summary>
    TooLarge = 42209,

    /// <summary>The keyspace is over a rate limit.</summary>
    Throttled = 42901,

    /// <summary>The change may have taken effect, or may still do so.</summary>
    TimedOut = 50002,

    /// <summary>Nothing has changed, and the client may retry.</summary>
    Unavailable = 50301,

    /// <summary>The quota is reached, or a disk is full.</summary>
    NoSpace = 50701,
}
